package objects

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// sitesByOnlyNode returns, by node, the routes with a backend whose ready pods are all on that node.
func sitesByOnlyNode(documents []corev1.Secret, endpoints []discoveryv1.EndpointSlice) map[string][]string {
	nodes := nodesOfServices(endpoints)
	found := map[string][]string{}
	for _, s := range documents {
		var route routing.Route
		if json.Unmarshal(s.Data[routing.Key], &route) != nil {
			continue
		}
		route.Unguard()
		needed := sets.New[string]()
		for _, rule := range route.Rules {
			for _, b := range rule.Backends {
				if on := nodes[b.Namespace+"/"+b.Service]; b.Weight > 0 && len(on) == 1 {
					needed = needed.Union(on)
				}
			}
		}
		for node := range needed {
			found[node] = append(found[node], route.Kind+" "+route.Namespace+"/"+route.Name)
		}
	}
	return found
}

// nodesOfServices returns the nodes with ready endpoints by namespace/name. "" is outside the cluster.
func nodesOfServices(endpoints []discoveryv1.EndpointSlice) map[string]sets.Set[string] {
	nodes := map[string]sets.Set[string]{}
	for _, s := range endpoints {
		service := s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]
		nodes[service] = nodes[service].Clone()
		for _, e := range s.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				nodes[service].Insert(ptr.Deref(e.NodeName, ""))
			}
		}
	}
	return nodes
}
