package config

import (
	"net/netip"
	"slices"
)

// MissingAddressError is returned if the machine has no address of an IP family of the cluster.
type MissingAddressError struct {
	Family    string
	Interface string // the value of network.interface
}

// Error returns the message.
func (e *MissingAddressError) Error() string {
	if e.Interface != "" {
		return "network.interface: this machine has no interface " + e.Interface + " with an " + e.Family + " address"
	}
	return "node.ips: this machine has no " + e.Family + " address that other nodes can reach"
}

// Hint returns the fix.
func (e *MissingAddressError) Hint() string {
	if e.Interface != "" {
		return "bring up " + e.Interface + " with its address, for example by starting your VPN, or correct the name"
	}
	return "add an address to a network interface, or set --node-ip"
}

// nodeIPs returns the host's addresses in the order of the pod CIDRs: the first IP family is the
// primary one.
func (c Config) nodeIPs(h Host) (ips []netip.Addr, err error) {
	for _, p := range c.Network.ClusterCIDRs {
		switch a := c.nodeIP(h, p.Addr().Is6(), ips); {
		case slices.Contains(ips, a): // two CIDRs of a family, reported by Validate
		case a.IsValid():
			ips = append(ips, a)
		case err == nil:
			err = &MissingAddressError{Family: family(p.Addr()), Interface: c.Network.Interface}
		}
	}
	return ips, err
}

// nodeIP returns the address of the node in an IP family, or the zero value. Chosen contains that of
// the other family, if it is the primary one.
func (c Config) nodeIP(h Host, is6 bool, chosen []netip.Addr) netip.Addr {
	first := func(matches func(name string) bool) netip.Addr {
		return h.first(is6, func(a HostAddress) bool { return matches(a.Interface) })
	}
	on := func(name string) netip.Addr { return first(func(n string) bool { return n == name }) }
	var registered netip.Addr
	if i := slices.IndexFunc(h.Registered, func(a netip.Addr) bool { return a.Is6() == is6 }); i >= 0 {
		registered = h.Registered[i]
	}
	switch has := h.InterfaceOf(registered); {
	case has != "" && (c.Network.Interface == "" || c.Network.Interface == has):
		return registered
	case c.Network.Interface != "":
		return on(c.Network.Interface)
	}
	// Other nodes reach the API server there. A second address of an interface may move between machines.
	for _, a := range []netip.Addr{c.API.AdvertiseAddress, c.API.BindAddress} {
		if a.IsValid() && a == on(h.InterfaceOf(a)) && !slices.Contains(c.Node.ExternalIPs, a) {
			return a
		}
	}
	if len(chosen) > 0 { // flannel uses one interface for both families
		if a := on(h.InterfaceOf(chosen[0])); a.IsValid() {
			return a
		}
	}
	route := h.IPv4
	if is6 {
		route = h.IPv6
	}
	if route.IsValid() {
		return route
	}
	if len(chosen) > 0 {
		return netip.Addr{} // it comes later, and one of a VPN must not take its place
	}
	a := first(func(name string) bool { return !hasPrefix(name, podInterfaces) && !hasPrefix(name, localBridges) })
	if a.IsValid() || registered.IsValid() { // a node whose network is down waits for it
		return a
	}
	return first(func(name string) bool { return !hasPrefix(name, podInterfaces) })
}
