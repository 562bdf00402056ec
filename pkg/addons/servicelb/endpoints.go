package servicelb

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/apis"
)

// byService is the name of the index of EndpointSlices by namespace/name of their Service.
const byService = "service"

var sliceIndex = cache.Indexers{byService: func(o any) ([]string, error) {
	s, ok := o.(*discoveryv1.EndpointSlice)
	if !ok {
		return nil, nil
	}
	return []string{s.Namespace + "/" + s.Labels[discoveryv1.LabelServiceName]}, nil
}}

// trimSlice returns an EndpointSlice with only the names of the nodes that have ready endpoints.
func trimSlice(o any) (any, error) {
	s, ok := o.(*discoveryv1.EndpointSlice)
	if !ok {
		return o, nil
	}
	kept := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace, Name: s.Name, UID: s.UID, ResourceVersion: s.ResourceVersion,
		Labels: map[string]string{discoveryv1.LabelServiceName: s.Labels[discoveryv1.LabelServiceName]},
	}}
	for _, node := range readyNodes(s) {
		kept.Endpoints = append(kept.Endpoints, discoveryv1.Endpoint{NodeName: &node})
	}
	return kept, nil
}

// readyNodes returns the names of the nodes that have ready endpoints, sorted.
func readyNodes(s *discoveryv1.EndpointSlice) []string {
	var nodes []string
	for _, e := range s.Endpoints {
		if e.NodeName != nil && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
			nodes = append(nodes, *e.NodeName)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// matters reports whether the addresses of a Service depend on a change of an EndpointSlice. Most do
// not: only traffic that stays local needs a ready endpoint on the node. Before is nil for a new
// slice, and after for a deleted one.
func (c *Controller) matters(before, after *discoveryv1.EndpointSlice) bool {
	last := cmp.Or(after, before)
	s, err := c.services.Services(last.Namespace).Get(last.Labels[discoveryv1.LabelServiceName])
	if err != nil || !apis.SelectsServiceLB(s) || s.Spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyLocal {
		return false
	}
	return before == nil || after == nil || !slices.Equal(readyNodes(before), readyNodes(after))
}
