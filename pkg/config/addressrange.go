package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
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
		return fmt.Errorf("%q is not an IP address, a CIDR such as 192.0.2.16/28, or FIRST-LAST with a plain hyphen", text)
	}
	if p != p.Masked() {
		return fmt.Errorf("%q has host bits set; did you mean %s?", text, p.Masked())
	}
	r.Prefix = p
	return nil
}

// expandRanges replaces each FIRST-LAST in a list by the CIDRs with the same addresses. So all
// readers of the setting get CIDRs, also machines with a release that does not know FIRST-LAST.
func expandRanges(texts []string) ([]string, error) {
	var expanded []string
	for _, text := range texts {
		if !strings.Contains(text, "-") {
			expanded = append(expanded, text)
			continue
		}
		first, last, err := parseFirstLast(text)
		if err != nil {
			return nil, err
		}
		expanded = append(expanded, Texts(prefixesBetween(first, last))...)
	}
	return expanded, nil
}

// parseFirstLast parses FIRST-LAST. As in MetalLB, there can be spaces around the dash.
func parseFirstLast(text string) (first, last netip.Addr, err error) {
	var ends []netip.Addr
	for _, part := range strings.SplitN(text, "-", 2) {
		a, err := netip.ParseAddr(strings.TrimSpace(part))
		if err != nil || a.Zone() != "" {
			return first, last, fmt.Errorf("%q is not a range of two whole IP addresses such as 192.0.2.200-192.0.2.220", text)
		}
		ends = append(ends, a.Unmap())
	}
	first = ends[0]
	last = ends[1]
	switch {
	case first.Is4() != last.Is4():
		err = fmt.Errorf("%q mixes IPv4 and IPv6; use one range for each IP family", text)
	case last.Less(first):
		err = fmt.Errorf("%q ends before it starts; did you mean %s-%s?", text, last, first)
	}
	return first, last, err
}

// prefixesBetween returns the fewest CIDRs that contain exactly the addresses from first to last.
func prefixesBetween(first, last netip.Addr) []netip.Prefix {
	var prefixes []netip.Prefix
	for bits := 0; first.IsValid() && !last.Less(first); {
		p := netip.PrefixFrom(first, bits)
		end := lastAddress(p)
		if p != p.Masked() || last.Less(end) {
			bits++
			continue
		}
		prefixes = append(prefixes, p)
		first = end.Next()
		bits = 0
	}
	return prefixes
}

// lastAddress returns the highest address of a CIDR.
func lastAddress(p netip.Prefix) netip.Addr {
	bytes := p.Addr().AsSlice()
	for bit := p.Bits(); bit < p.Addr().BitLen(); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes) // it has the length of an address
	return last
}

// loadBalancerAddresses checks that clients can reach these addresses, and that they are not those
// of pods, Services or this node.
func (k *checker) loadBalancerAddresses() {
	const path = "network.loadBalancerAddresses"
	// FIRST-LAST consists of several CIDRs, so each CIDR of the cluster gets only one error.
	for _, cidr := range slices.Concat(k.cfg.Network.ClusterCIDRs, k.cfg.Network.ServiceCIDRs) {
		i := slices.IndexFunc(k.cfg.Network.LoadBalancerAddresses, func(r AddressRange) bool { return r.Overlaps(cidr) })
		if i >= 0 {
			k.addf(path, "%s overlaps %s, which has the addresses of pods or Services; use another range", k.cfg.Network.LoadBalancerAddresses[i], cidr)
		}
	}
	own := slices.Concat(k.cfg.Node.IPs, k.cfg.Node.ExternalIPs, []netip.Addr{k.cfg.API.AdvertiseAddress})
	for _, r := range k.cfg.Network.LoadBalancerAddresses {
		if a := r.Addr(); a.IsLoopback() || a.IsMulticast() || a.IsLinkLocalUnicast() || a.IsUnspecified() {
			k.addf(path, "%s cannot be routed to the nodes; use another range", r)
		}
		if i := slices.IndexFunc(own, r.Contains); i >= 0 {
			k.addf(path, "%s contains %s, the address of this node; use a range without addresses of nodes", r, own[i])
		}
	}
}
