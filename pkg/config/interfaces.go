package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// HostAddress is an address of this machine that other machines can reach.
type HostAddress struct {
	netip.Addr
	Interface string
	// Transient is whether the address is about to go away: it is temporary (privacy extensions) or
	// deprecated, as floating addresses are. A node does not choose it.
	Transient bool
}

// Prefixes of the names of interfaces.
var (
	// podInterfaces belong to the pod network of kelp or of another CNI plugin.
	podInterfaces = []string{"kelp", "flannel", "cni", "cilium_", "lxc", "cali", "tunl0", "vxlan.calico", "vxlan-v6.calico", "kube-", "nodelocaldns"}
	// localBridges lead to containers and virtual machines on this machine.
	localBridges = []string{"docker", "br-", "virbr", "podman", "lxdbr", "incusbr"}
)

func hasPrefix(name string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// interfaceNames returns the names of the interfaces by their index.
func interfaceNames() (map[int]string, error) {
	list, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list network interfaces: %w", err)
	}
	names := make(map[int]string, len(list))
	for _, i := range list {
		names[i.Index] = i.Name
	}
	return names, nil
}

// usableAddresses returns the global addresses in the order of the kernel, which lists the primary
// IPv4 address of an interface first. It omits those that are still checked for duplicates, because no
// program can listen on them.
func usableAddresses(names map[int]string) []HostAddress {
	list, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) // a list that changed meanwhile is still returned
	var found []HostAddress
	for _, a := range list {
		if a.IPNet == nil || a.Flags&unix.IFA_F_TENTATIVE != 0 {
			continue
		}
		if ip, ok := global(a.IP); ok {
			temporary := ip.Is6() && a.Flags&unix.IFA_F_TEMPORARY != 0 // the same bit marks secondary IPv4 addresses
			found = append(found, HostAddress{Addr: ip, Interface: names[a.LinkIndex], Transient: temporary || a.Flags&unix.IFA_F_DEPRECATED != 0})
		}
	}
	return found
}

// HostAddresses returns the addresses of all interfaces.
func HostAddresses() ([]netip.Addr, error) {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}
	var found []netip.Addr
	for _, a := range list {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			found = append(found, p.Addr().Unmap())
		}
	}
	return found, nil
}

// global converts an address and reports whether other machines can reach it.
func global(ip net.IP) (netip.Addr, bool) {
	a, ok := netip.AddrFromSlice(ip)
	a = a.Unmap()
	return a, ok && a.IsGlobalUnicast()
}
