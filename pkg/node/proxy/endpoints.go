package proxy

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/node/peers"
)

// ownNamespaces are those of kelp's pods.
var ownNamespaces = []string{"kelp-gateway", metav1.NamespaceSystem}

// PodsOn returns the ready endpoints on a node, hidden or not, those of kelp first. They must not be changed.
func (p *Proxy) PodsOn(node string) []peers.Pod {
	s := p.steering.Load()
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pods.on(node)
}

// podIndex has the ready endpoints by node.
type podIndex map[string]*nodePods

type nodePods struct {
	slices map[peers.Pod]int // how many list each
	sorted []peers.Pod       // nil after a change
}

// count adds the endpoints of a slice with 1, and removes them with -1.
func (x podIndex) count(s *discoveryv1.EndpointSlice, by int) {
	i := slices.IndexFunc(s.Ports, isTCP)
	if i < 0 {
		i = slices.IndexFunc(s.Ports, func(p discoveryv1.EndpointPort) bool { return p.Port != nil })
	}
	if i < 0 {
		return
	}
	for address, e := range endpointsOf(s) {
		if e.NodeName == nil || !isReady(e) {
			continue
		}
		n := cmp.Or(x[*e.NodeName], &nodePods{slices: map[peers.Pod]int{}})
		x[*e.NodeName] = n
		pod := peers.Pod{Address: netip.AddrPortFrom(address, uint16(*s.Ports[i].Port)), Own: slices.Contains(ownNamespaces, s.Namespace)}
		n.sorted = nil
		n.slices[pod] += by
		if n.slices[pod] == 0 {
			delete(n.slices, pod)
		}
		if len(n.slices) == 0 {
			delete(x, *e.NodeName)
		}
	}
}

func (x podIndex) on(node string) []peers.Pod {
	n := x[node]
	if n == nil {
		return nil
	}
	if n.sorted == nil {
		n.sorted = slices.SortedFunc(maps.Keys(n.slices), comparePods)
	}
	return n.sorted
}

func comparePods(a, b peers.Pod) int {
	switch {
	case a.Own == b.Own:
		return a.Address.Compare(b.Address)
	case a.Own:
		return -1
	}
	return 1
}

// endpointsOf yields the endpoints of a slice that have an IP address. kube-proxy uses only the first.
func endpointsOf(s *discoveryv1.EndpointSlice) iter.Seq2[netip.Addr, discoveryv1.Endpoint] {
	return func(yield func(netip.Addr, discoveryv1.Endpoint) bool) {
		for _, e := range s.Endpoints {
			if len(e.Addresses) == 0 {
				continue
			}
			if a, err := netip.ParseAddr(e.Addresses[0]); err == nil && !yield(a, e) {
				return
			}
		}
	}
}

func isReady(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) }

func isTCP(p discoveryv1.EndpointPort) bool {
	return p.Port != nil && ptr.Deref(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
}
