package apiserver

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/discovery/aggregated"
)

// oldTraefikLast makes kubectl get ingressroutes list those of traefik.io. The gateway also defines the
// kinds in the group of Traefik 2, and of equal groups, clients choose the first in the alphabet.
//
// Upstream (Kubernetes 1.37): all groups of definitions get the priority 1000, whatever their APIService
// says. Remove it when a definition can have a priority. TestGateway deletes an IngressRoute by its kind.
type oldTraefikLast struct{ aggregated.ResourceManager }

// WithSource implements aggregated.ResourceManager.
func (m oldTraefikLast) WithSource(source aggregated.Source) aggregated.ResourceManager {
	return oldTraefikLast{m.ResourceManager.WithSource(source)}
}

// SetGroupVersionPriority implements aggregated.ResourceManager.
func (m oldTraefikLast) SetGroupVersionPriority(gv metav1.GroupVersion, group, version int) {
	if gv.Group == "traefik.containo.us" {
		group--
	}
	m.ResourceManager.SetGroupVersionPriority(gv, group, version)
}
