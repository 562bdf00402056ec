package config

import (
	"fmt"
	"net/netip"
	"slices"
)

// AddressRange is a CIDR or a single IP address.
type AddressRange struct{ netip.Prefix }

// MarshalText returns the same as String.
func (r AddressRange) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// String returns the CIDR, or the address if there is only one.
func (r AddressRange) String() string {
	if r.IsSingleIP() {
		return r.Addr().String()
	}
	return r.Prefix.String()
}

// UnmarshalText parses a CIDR or an IP address.
func (r *AddressRange) UnmarshalText(text []byte) error {
	if a, err := netip.ParseAddr(string(text)); err == nil && a.Zone() == "" {
		a = a.Unmap()
		r.Prefix = netip.PrefixFrom(a, a.BitLen())
		return nil
	}
	p, err := netip.ParsePrefix(string(text))
	if err != nil || p.Addr().Is4In6() {
		return fmt.Errorf("%q is not an IP address or a CIDR such as 192.0.2.16/28", text)
	}
	if p != p.Masked() {
		return fmt.Errorf("%q has host bits set; did you mean %s?", text, p.Masked())
	}
	r.Prefix = p
	return nil
}

// loadBalancerAddresses checks that clients can reach these addresses, and that they are not those
// of pods, Services or this node.
func (k *checker) loadBalancerAddresses() {
	const path = "network.loadBalancerAddresses"
	own := slices.Concat(k.cfg.Node.IPs, k.cfg.Node.ExternalIPs, []netip.Addr{k.cfg.API.AdvertiseAddress})
	for _, r := range k.cfg.Network.LoadBalancerAddresses {
		if a := r.Addr(); a.IsLoopback() || a.IsMulticast() || a.IsLinkLocalUnicast() || a.IsUnspecified() {
			k.addf(path, "%s cannot be routed to the nodes; use another range", r)
		}
		for _, cidr := range slices.Concat(k.cfg.Network.ClusterCIDRs, k.cfg.Network.ServiceCIDRs) {
			if r.Overlaps(cidr) {
				k.addf(path, "%s overlaps %s, which has the addresses of pods or Services; use another range", r, cidr)
			}
		}
		if i := slices.IndexFunc(own, r.Contains); i >= 0 {
			k.addf(path, "%s contains %s, the address of this node; use a range without addresses of nodes", r, own[i])
		}
	}
}
