package servicelb

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// assigned returns the addresses of the pool in the status of a Service, for any ports.
func (p *pool) assigned(s *corev1.Service) []netip.Addr {
	var have []netip.Addr
	for _, i := range s.Status.LoadBalancer.Ingress {
		a, err := netip.ParseAddr(i.IP)
		if err == nil && p.contains(a) {
			have = append(have, a)
		}
	}
	return have
}

// hold keeps the address of a Service for it and its group, and its ports from others that request this
// address. It runs for all Services before the first decision, so their order does not matter.
func (p *pool) hold(s *corev1.Service) {
	if s.DeletionTimestamp != nil || len(p.view.addresses) == 0 {
		return
	}
	kept := p.requested(s)
	if len(kept) == 0 {
		kept = p.owned(s)
	}
	for _, a := range p.owned(s) {
		p.taken[a] = true // also if it requests another address, which it may not get
	}
	for _, a := range kept {
		if key := groupKey(s, familyOf(a)); !p.groups[key].IsValid() {
			p.groups[key] = a
		}
		for _, have := range ingressAt(s, a).Ports {
			port := Port{have.Port, have.Protocol}
			if !slices.Contains(portsOf(s), port) {
				continue
			}
			if p.held[a] == nil {
				p.held[a] = inUse{}
			}
			p.held[a].add(port, userOf(s))
		}
	}
}

// ingressAt returns the entry for an address in the status of a Service. It is empty if there is none.
func ingressAt(s *corev1.Service, a netip.Addr) corev1.LoadBalancerIngress {
	for _, i := range s.Status.LoadBalancer.Ingress {
		if i.IP == a.String() {
			return i
		}
	}
	return corev1.LoadBalancerIngress{}
}
