package references

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Dependent is an object with its links to add-ons.
type Dependent struct {
	metav1.Object
	Kind  string
	Links []Link
	// IsUnserved is set if clients cannot reach the object until the add-on runs.
	IsUnserved bool
}

// Dependents returns the objects that need an add-on.
func Dependents(c *objects.Cluster, cfg config.Config) (list []Dependent) {
	add := func(kind string, o metav1.Object, links []Link) {
		if len(links) > 0 {
			list = append(list, Dependent{Object: o, Kind: kind, Links: links})
		}
	}
	withKinds := []string{certManager, metalLB}
	if cfg.Disabled(names.Gateway) { // otherwise it serves the kinds of Traefik
		withKinds = append(withKinds, traefik)
	}
	for i := range c.Ingresses {
		add("Ingress", &c.Ingresses[i], OfSiteAnnotations(c.Ingresses[i].Annotations))
	}
	for i := range c.OtherSites {
		o := &c.OtherSites[i]
		add(o.GetKind(), o, OfSiteAnnotations(o.GetAnnotations()))
		if o.GetKind() == "IngressRoute" && cfg.Disabled(names.Gateway) {
			list = append(list, Dependent{Object: o, Kind: o.GetKind(), Links: toProgram(traefik), IsUnserved: true})
		}
	}
	for i := range c.LoadBalancers {
		s := &c.LoadBalancers[i]
		if links := OfLoadBalancer(s); len(links) > 0 {
			list = append(list, Dependent{Object: s, Kind: Service, Links: links, IsUnserved: len(s.Status.LoadBalancer.Ingress) == 0})
		}
	}
	for i := range c.LocalPathConfigs {
		add(objects.ConfigMap, &c.LocalPathConfigs[i], toProgram(localPath))
	}
	for i := range c.Addons {
		if o := &c.Addons[i]; o.Status.State == apis.AddonFailed {
			add("Addon", o, ofUnknownKinds(o.Status.Message, withKinds))
		}
	}
	for i := range c.Charts {
		for _, condition := range c.Charts[i].Status.Conditions {
			if condition.Type == apis.ChartFailed && condition.Status == metav1.ConditionTrue {
				add("HelmChart", &c.Charts[i], ofUnknownKinds(condition.Message, withKinds))
			}
		}
	}
	return list
}

func toProgram(name string) []Link { return []Link{{To: objects.Name{Kind: Program, Name: name}}} }

// OfSiteAnnotations returns the link of a site that leaves its certificate to cert-manager. Unless kelp's own
// annotation selects the internal CA, the gateway selects it only for such a site.
func OfSiteAnnotations(annotations map[string]string) []Link {
	issuer, _ := routing.IssuerOf(annotations) // the site reports an invalid value
	if issuer != routing.IssuerInternal || annotations[routing.IssuerAnnotation] != "" {
		return nil
	}
	return toProgram(certManager)
}

// OfLoadBalancer returns the link of a Service that leaves the choice of its address to MetalLB. kelp
// understands requests for a specific address itself.
func OfLoadBalancer(s *corev1.Service) []Link {
	namesPool := s.Annotations["metallb.io/address-pool"] != "" || s.Annotations["metallb.universe.tf/address-pool"] != ""
	namesAddress := s.Spec.LoadBalancerIP != "" || len(servicelb.AnnotatedAddresses(s.Annotations)) > 0
	hasOwnAddress := s.Annotations[servicelb.OwnAddress] != ""
	if !namesPool || namesAddress || hasOwnAddress || s.Spec.LoadBalancerClass != nil {
		return nil
	}
	return toProgram(metalLB)
}

// ofUnknownKinds returns the links of a manifest or a chart that has failed, from errors such as
//
//	no matches for kind "IPAddressPool" in version "metallb.io/v1beta1"
func ofUnknownKinds(message string, candidates []string) (links []Link) {
	for _, name := range candidates {
		if strings.Contains(message, `in version "`+programs[name].group+"/") {
			links = append(links, toProgram(name)...)
		}
	}
	return links
}
