package config

import (
	"fmt"
	"math"
	"net/netip"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
)

// Host contains the defaults that depend on the machine.
type Host struct {
	Name       string        // host name
	Node       string        // name of the node that this machine has registered, or ""
	Registered []netip.Addr  // addresses of that node, one per IP family
	IPv4       netip.Addr    // of the default route; zero if there is none
	IPv6       netip.Addr    // the same for IPv6
	Addresses  []HostAddress // of all interfaces
}

// DetectHost returns the name and addresses of this machine. A missing IP family is not an error:
// Complete checks whether it is needed.
func DetectHost() (Host, error) {
	name, err := os.Hostname()
	if err != nil {
		return Host{}, fmt.Errorf("read host name: %w", err)
	}
	names, err := interfaceNames()
	if err != nil {
		return Host{}, err
	}
	h := Host{Name: name, Addresses: usableAddresses(names)}
	h.IPv4, h.IPv6 = h.defaultRouteAddress(netlink.FAMILY_V4, names), h.defaultRouteAddress(netlink.FAMILY_V6, names)
	return h, nil
}

// InterfaceOf returns the name of the interface with an address, or "" if the machine does not have it.
func (h Host) InterfaceOf(a netip.Addr) string {
	if i := slices.IndexFunc(h.Addresses, func(have HostAddress) bool { return have.Addr == a }); i >= 0 {
		return h.Addresses[i].Interface
	}
	return ""
}

// defaultRouteAddress returns the source address of the best default route.
func (h Host) defaultRouteAddress(family int, names map[int]string) netip.Addr {
	routes, err := netlink.RouteListFiltered(family, &netlink.Route{Dst: nil}, netlink.RT_FILTER_DST)
	if err != nil {
		return netip.Addr{}
	}
	best, bestMetric := netip.Addr{}, math.MaxInt
	for _, r := range routes {
		if r.Priority >= bestMetric {
			continue
		}
		a, ok := global(r.Src)
		if !ok {
			name := names[linkOf(r)]
			a = h.first(family == netlink.FAMILY_V6, func(a HostAddress) bool { return a.Interface == name })
		}
		if a.IsValid() {
			best, bestMetric = a, r.Priority
		}
	}
	return best
}

// linkOf returns the index of the interface of a route, or of its first next hop.
func linkOf(r netlink.Route) int {
	if len(r.MultiPath) > 0 {
		return r.MultiPath[0].LinkIndex
	}
	return r.LinkIndex
}

// first returns the first lasting address of an IP family that matches, or the zero value.
func (h Host) first(is6 bool, matches func(HostAddress) bool) netip.Addr {
	for _, a := range h.Addresses {
		if a.Is6() == is6 && !a.Transient && matches(a) {
			return a.Addr
		}
	}
	return netip.Addr{}
}
