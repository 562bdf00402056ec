package floating

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The kernel removes an address after its lifetime, unless kelp renews it. Services work without
// kelp, so theirs outlasts a restart. The API does not.
const serviceLifetime, apiLifetime = 2 * time.Minute, 5 * time.Second

// host describes the network interfaces of this machine.
type host struct {
	links []link   // those that can announce addresses
	macs  []string // of links and of network cards, sorted
	// floating has the index of the interface for each address that kelp has assigned.
	floating map[netip.Addr]int
	// fixed has the addresses that other programs have assigned.
	fixed map[netip.Addr]bool
	// leading has the floating IPv4 addresses that are the first one of their interface. The kernel
	// uses that one as the source for routes without a gateway in its subnet.
	leading map[netip.Addr]bool
}

// link is an Ethernet interface with addresses.
type link struct {
	net.Interface
	up        bool
	subnets   []netip.Prefix
	addresses []netip.Prefix // without floating ones
}

// addressNear returns the address of the link in the subnet of another one, or any of that IP family.
func (l link) addressNear(other netip.Addr) (found netip.Addr) {
	for _, a := range l.addresses {
		firstOfFamily := !found.IsValid() && a.Addr().Is4() == other.Is4()
		if a.Contains(other) || firstOfFamily {
			found = a.Addr()
		}
	}
	return found
}

func inspectHost() (host, error) {
	links, err := netlink.LinkList()
	if err != nil {
		return host{}, fmt.Errorf("list network interfaces: %w", err)
	}
	addresses, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return host{}, fmt.Errorf("list addresses: %w", err)
	}
	return describeHost(links, addresses), nil
}

func describeHost(links []netlink.Link, addresses []netlink.Addr) host {
	h := host{floating: map[netip.Addr]int{}, fixed: map[netip.Addr]bool{}, leading: map[netip.Addr]bool{}}
	subnets, hasIPv4 := map[int][]netip.Prefix{}, map[int]bool{}
	own := map[int][]netip.Prefix{}
	for _, a := range addresses {
		p := prefixOf(a)
		ip := p.Addr()
		switch {
		case !ip.IsGlobalUnicast():
			continue
		case isFloating(a):
			h.floating[ip], h.leading[ip] = a.LinkIndex, ip.Is4() && !hasIPv4[a.LinkIndex]
			continue
		case !p.IsSingleIP():
			subnets[a.LinkIndex] = append(subnets[a.LinkIndex], p.Masked())
		case ip.Is6() && a.Flags&unix.IFA_F_PERMANENT == 0: // DHCPv6 assigns addresses without their subnet
			subnets[a.LinkIndex] = append(subnets[a.LinkIndex], netip.PrefixFrom(ip, 64).Masked())
		}
		own[a.LinkIndex] = append(own[a.LinkIndex], p)
		h.fixed[ip], hasIPv4[a.LinkIndex] = true, hasIPv4[a.LinkIndex] || ip.Is4()
	}
	for _, l := range links {
		a := l.Attrs()
		if a.EncapType != "ether" || len(a.HardwareAddr) != 6 || a.RawFlags&unix.IFF_NOARP != 0 {
			continue
		}
		if len(subnets[a.Index]) > 0 {
			i := net.Interface{Index: a.Index, MTU: a.MTU, Name: a.Name, HardwareAddr: a.HardwareAddr, Flags: a.Flags}
			h.links = append(h.links, link{Interface: i, up: a.RawFlags&unix.IFF_RUNNING != 0, subnets: subnets[a.Index], addresses: own[a.Index]})
		}
		if len(subnets[a.Index]) > 0 || l.Type() == "device" {
			h.macs = append(h.macs, a.HardwareAddr.String())
		}
	}
	slices.Sort(h.macs)
	h.macs = slices.Compact(h.macs)
	return h
}

func prefixOf(a netlink.Addr) netip.Prefix {
	if a.IPNet == nil {
		return netip.Prefix{}
	}
	ip, _ := netip.AddrFromSlice(a.IP)
	bits, _ := a.Mask.Size()
	return netip.PrefixFrom(ip.Unmap(), bits)
}

// isFloating reports whether an address has the properties that assign gives it.
func isFloating(a netlink.Addr) bool {
	const flags = unix.IFA_F_DEPRECATED | unix.IFA_F_NOPREFIXROUTE
	return prefixOf(a).IsSingleIP() && a.Flags&(flags|unix.IFA_F_PERMANENT) == flags && uint(a.ValidLft) <= uint(serviceLifetime/time.Second)
}

// linkFor returns the interface with an address in one of its subnets. It prefers one that is up.
func (h host) linkFor(ip netip.Addr) (found link, ok bool) {
	for _, l := range h.links {
		if slices.ContainsFunc(l.subnets, func(s netip.Prefix) bool { return hasHost(s, ip) }) && (!ok || l.up && !found.up) {
			found, ok = l, true
		}
	}
	return found, ok
}

// hasHost reports whether a machine in a subnet can have an address. The first one is that of the
// network or its routers, and the last one of IPv4 is for broadcasts.
func hasHost(subnet netip.Prefix, ip netip.Addr) bool {
	return subnet.Contains(ip) && ip != subnet.Addr() && (ip.Is6() || subnet.Contains(ip.Next()))
}

// report returns which parts of these ranges the machine can announce.
func (h host) report(ranges []netip.Prefix) Report {
	r := Report{MACs: h.macs[:min(len(h.macs), mostMACs)]}
	for _, l := range h.links {
		for _, subnet := range l.subnets {
			for _, common := range ranges {
				if !common.Overlaps(subnet) {
					continue
				}
				if subnet.Bits() > common.Bits() {
					common = subnet
				}
				if !slices.Contains(r.Ranges, common) {
					r.Ranges = append(r.Ranges, common)
				}
			}
		}
	}
	return r
}

func kernelAddress(ip netip.Addr, index int) *netlink.Addr {
	return &netlink.Addr{IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())}, LinkIndex: index}
}

// assign adds an address to an interface, or renews it. It has no subnet and is deprecated, so that
// neither the kernel nor kelp nor flannel selects it as the address of the machine.
func assign(ip netip.Addr, index int, lifetime time.Duration) error {
	a := kernelAddress(ip, index)
	a.ValidLft, a.Flags = int(lifetime/time.Second), unix.IFA_F_NOPREFIXROUTE
	if ip.Is6() {
		a.Flags |= unix.IFA_F_NODAD // the previous holder may still have it
	}
	if err := netlink.AddrReplace(nil, a); err != nil {
		return fmt.Errorf("assign address %s: %w", ip, err)
	}
	return nil
}

// unassign removes an address if kelp has assigned it.
func (h host) unassign(ip netip.Addr) error {
	index, assigned := h.floating[ip]
	if !assigned {
		return nil
	}
	if err := netlink.AddrDel(nil, kernelAddress(ip, index)); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENODEV) {
		return fmt.Errorf("remove address %s: %w", ip, err)
	}
	delete(h.floating, ip)
	delete(h.leading, ip)
	return nil
}
