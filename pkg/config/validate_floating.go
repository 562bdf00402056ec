package config

import (
	"net/netip"
	"slices"
)

// virtualAddress checks that clients can reach api.virtualAddress, and that nothing else in the
// cluster has it.
func (k *checker) virtualAddress() {
	const path = "api.virtualAddress"
	a, n := k.cfg.API.VirtualAddress, k.cfg.Network
	if !a.IsValid() {
		return
	}
	if !a.IsGlobalUnicast() || a.Zone() != "" {
		k.addf(path, "other machines cannot connect to %s; use a free address in the subnet of the servers", a)
	}
	for _, cidr := range slices.Concat(n.ClusterCIDRs, n.ServiceCIDRs) {
		if cidr.Contains(a) {
			k.addf(path, "%s is in %s, which has the addresses of pods or Services; use a free address in the subnet of the servers", a, cidr)
		}
	}
	if slices.ContainsFunc(n.LoadBalancerAddresses, func(r AddressRange) bool { return r.Contains(a) }) {
		k.addf(path, "%s is in network.loadBalancerAddresses; use different addresses for the API and for Services", a)
	}
	if slices.Contains(slices.Concat(k.cfg.Node.IPs, k.cfg.Node.ExternalIPs, []netip.Addr{k.cfg.API.AdvertiseAddress, k.cfg.API.BindAddress}), a) {
		k.addf(path, "%s is an address of this node; use one that no machine has", a)
	}
}
