package containers

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// cluster is the evidence with indexes, so that the comparison of a pod needs no pass over all objects. Keys
// that are strings have the form namespace/name.
type cluster struct {
	observe.Evidence
	pods    *references.Graph
	claims  map[string]*corev1.PersistentVolumeClaim
	writers map[string][]writer // by claim
	// services are those that lead to ports of each pod.
	services map[*corev1.Pod][]*corev1.Service
}

func clusterOf(e observe.Evidence) cluster {
	e = e.Indexed()
	x := cluster{
		Evidence: e,
		pods:     e.Graph(),
		claims:   map[string]*corev1.PersistentVolumeClaim{},
		writers:  writersOf(e),
		services: map[*corev1.Pod][]*corev1.Service{},
	}
	for i := range e.Cluster.Claims {
		c := &e.Cluster.Claims[i]
		x.claims[c.Namespace+"/"+c.Name] = c
	}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		if !observe.HasBackends(s) {
			continue
		}
		for _, p := range x.pods.SelectedBy(s) {
			x.services[p] = append(x.services[p], s)
		}
	}
	return x
}
