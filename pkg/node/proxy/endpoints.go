package proxy

import (
	"iter"
	"net/netip"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
)

// EndpointsOn yields a ready endpoint on a node from each slice, hidden or not, in random order.
// Changes of EndpointSlices wait until the loop ends.
func (p *Proxy) EndpointsOn(node string) iter.Seq[netip.AddrPort] {
	return func(yield func(netip.AddrPort) bool) {
		s := p.steering.Load()
		if s == nil {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, list := range s.services {
			for _, one := range list {
				if endpoint := firstEndpointOn(node, one.stored); endpoint.IsValid() && !yield(endpoint) {
					return
				}
			}
		}
	}
}

// firstEndpointOn returns a ready endpoint of a slice on a node, or an invalid value.
func firstEndpointOn(node string, s *discoveryv1.EndpointSlice) netip.AddrPort {
	if len(s.Ports) == 0 || s.Ports[0].Port == nil {
		return netip.AddrPort{}
	}
	for i := range s.Endpoints {
		e := &s.Endpoints[i]
		if ptr.Deref(e.NodeName, "") == node && ptr.Deref(e.Conditions.Ready, true) && len(e.Addresses) > 0 {
			a, _ := netip.ParseAddr(e.Addresses[0]) // invalid for a DNS name
			return netip.AddrPortFrom(a, uint16(*s.Ports[0].Port))
		}
	}
	return netip.AddrPort{}
}
