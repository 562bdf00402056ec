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

// hold keeps the ports of a Service from others that request its address, however old they are.
func (p *pool) hold(s *corev1.Service) {
	if s.DeletionTimestamp != nil || len(p.view.addresses) == 0 {
		return
	}
	kept := p.requested(s)
	if len(kept) == 0 {
		kept = p.current(s)
	}
	for _, a := range kept {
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
