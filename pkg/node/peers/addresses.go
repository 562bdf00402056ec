package peers

import (
	"cmp"
	"iter"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/cluster/ports"
)

// setPeers sets the nodes of the cluster, and returns how many are probed.
func (p *Prober) setPeers(nodes []*corev1.Node) int {
	addresses, byName := map[string]netip.AddrPort{}, map[string]*corev1.Node{}
	for _, n := range nodes {
		byName[n.Name] = n
		a := p.addressOf(n, corev1.NodeInternalIP)
		if p.opts.UseExternalIPs {
			a = cmp.Or(p.addressOf(n, corev1.NodeExternalIP), a)
		}
		if a.IsValid() && n.Name != p.opts.Node {
			addresses[n.Name] = netip.AddrPortFrom(a, uint16(cmp.Or(n.Status.DaemonEndpoints.KubeletEndpoint.Port, ports.KubeletPort)))
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.nodes = byName
	p.table.setPeers(addresses)
	return len(addresses)
}

// addressOf returns an address of a Node that can be probed, or the zero value.
func (p *Prober) addressOf(n *corev1.Node, kind corev1.NodeAddressType) netip.Addr {
	for _, listed := range n.Status.Addresses {
		a, _ := netip.ParseAddr(listed.Address)
		if listed.Type == kind && a.IsGlobalUnicast() && a.Is6() == p.opts.IPv6 {
			return a
		}
	}
	return netip.Addr{}
}

// UseEndpoints sets the source of the pods that are probed if their node does not answer. Call it before Run.
func (p *Prober) UseEndpoints(on func(node string) iter.Seq[netip.AddrPort]) { p.endpoints = on }

// podFor returns the endpoint that a probe includes, or the zero value. It is in a pod CIDR of the node,
// because an EndpointSlice can list any address, and another machine would answer for that.
func (p *Prober) podFor(next probe) netip.AddrPort {
	if !next.pod || p.endpoints == nil {
		return netip.AddrPort{}
	}
	p.mu.Lock()
	cidrs := p.nodes[next.node].Spec.PodCIDRs
	p.mu.Unlock()
	for _, cidr := range cidrs {
		prefix, _ := netip.ParsePrefix(cidr) // an invalid one contains nothing
		for endpoint := range p.endpoints(next.node) {
			if prefix.Contains(endpoint.Addr()) {
				return endpoint
			}
		}
	}
	return netip.AddrPort{}
}
