package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	clusterCIDRs = "network.clusterCIDRs"
	serviceCIDRs = "network.serviceCIDRs"
)

func (k *checker) network() {
	n := k.cfg.Network
	validClusters, validServices := k.cidrs(clusterCIDRs, n.ClusterCIDRs), k.cidrs(serviceCIDRs, n.ServiceCIDRs)
	if c, s := familiesOf(n.ClusterCIDRs), familiesOf(n.ServiceCIDRs); validClusters && validServices && c != s {
		k.addConflict(conflict{
			path: serviceCIDRs, message: fmt.Sprintf("has %s, but %s has %s", s, clusterCIDRs, c),
			other: clusterCIDRs, mirrored: fmt.Sprintf("has %s, but %s has %s", c, serviceCIDRs, s),
			fix: "use the same IP families in the same order",
		})
	}
	k.overlaps()
	for _, p := range n.ClusterCIDRs {
		k.nodeMask(p)
	}
	for _, p := range n.ServiceCIDRs {
		if p.Addr().BitLen()-p.Bits() < 4 {
			k.addf(serviceCIDRs, "%s is too small; use /%d or larger", p, p.Addr().BitLen()-4)
		}
	}
	k.dns()
	if problems := validation.IsDNS1123Subdomain(n.ClusterDomain); len(problems) > 0 {
		k.addf("network.clusterDomain", "%q is not a DNS domain such as cluster.local: %s", n.ClusterDomain, short(problems[0]))
	}
	k.nodePorts()
	k.loadBalancerAddresses()
	k.virtualAddress()
	if n.UseExternalIPs && n.Backend == BackendHostGW {
		k.addf("network.useExternalIPs", "cannot be combined with the backend host-gw, which needs direct routes; use wireguard-native or vxlan")
	}
	if name := n.Interface; len(name) > 15 || strings.ContainsAny(name, " /:\t\n") {
		k.addf("network.interface", "%q is not a valid interface name", name)
	}
}

// cidrs checks a list of CIDRs and reports whether it has one for each of its IP families.
func (k *checker) cidrs(path string, list []netip.Prefix) bool {
	valid := len(list) > 0
	if !valid {
		k.addf(path, "must not be empty")
	}
	for i, p := range list {
		for _, other := range list[:i] {
			if p.Addr().Is6() == other.Addr().Is6() {
				k.addf(path, "%s and %s are both %s; use one CIDR per IP family", other, p, family(p.Addr()))
				valid = false
			}
		}
		if a := p.Addr(); a.IsLoopback() || a.IsMulticast() || a.IsLinkLocalUnicast() || a.IsUnspecified() {
			k.addf(path, "%s cannot be routed between nodes; use another CIDR", p)
		}
	}
	return valid
}

func familiesOf(cidrs []netip.Prefix) string {
	var list []string
	for _, p := range cidrs {
		list = append(list, family(p.Addr()))
	}
	return strings.Join(list, ", ")
}

// overlaps checks that the CIDRs overlap neither each other nor the addresses of this node.
func (k *checker) overlaps() {
	n := k.cfg.Network
	for _, p := range n.ClusterCIDRs {
		for _, s := range n.ServiceCIDRs {
			if p.Overlaps(s) {
				k.addConflict(conflict{
					path: clusterCIDRs, message: fmt.Sprintf("%s overlaps %s %s", p, serviceCIDRs, s),
					other: serviceCIDRs, mirrored: fmt.Sprintf("%s overlaps %s %s", s, clusterCIDRs, p),
					fix: "use another CIDR",
				})
			}
		}
	}
	for _, a := range k.cfg.Node.IPs {
		k.outsideCIDRs("node.ips", a)
	}
	for _, a := range k.cfg.Node.ExternalIPs {
		k.outsideCIDRs("node.externalIPs", a)
	}
	if a := k.cfg.API.AdvertiseAddress; !slices.Contains(k.cfg.Node.IPs, a) && !slices.Contains(k.cfg.Node.ExternalIPs, a) {
		k.outsideCIDRs("api.advertiseAddress", a)
	}
}

// outsideCIDRs checks that an address of this node is in none of the cluster's CIDRs.
func (k *checker) outsideCIDRs(path string, a netip.Addr) {
	check := func(cidrs string, list []netip.Prefix) {
		for _, p := range list {
			if p.Contains(a) {
				k.addConflict(conflict{
					path: cidrs, message: fmt.Sprintf("%s contains %s %s", p, path, a),
					other: path, mirrored: fmt.Sprintf("%s is in %s %s", a, cidrs, p),
					fix: "use another CIDR",
				})
			}
		}
	}
	check(clusterCIDRs, k.cfg.Network.ClusterCIDRs)
	check(serviceCIDRs, k.cfg.Network.ServiceCIDRs)
}

// NodeMask returns the prefix length of the part of a pod CIDR that each node gets. By default, it is 24
// for IPv4 and 64 for IPv6.
func (c Config) NodeMask(p netip.Prefix) (int, error) {
	mask := 24
	if p.Addr().Is6() {
		mask = 64
	}
	for _, arg := range c.Args.ControllerManager {
		name, value, _ := strings.Cut(arg, "=")
		if name != nodeMaskFlag(p) && name != "node-cidr-mask-size" {
			continue
		}
		n, err := strconv.Atoi(value)
		if err != nil {
			return 0, err
		}
		mask = n
	}
	return mask, nil
}

func nodeMaskFlag(p netip.Prefix) string {
	if p.Addr().Is6() {
		return "node-cidr-mask-size-ipv6"
	}
	return "node-cidr-mask-size-ipv4"
}

// nodeMask checks that the controller-manager can split a pod CIDR into node CIDRs.
func (k *checker) nodeMask(p netip.Prefix) {
	mask, err := k.cfg.NodeMask(p)
	if err != nil {
		return // reported by the controller-manager's parser
	}
	switch {
	case p.Bits() > mask:
		k.addf(clusterCIDRs, "%s is too small, because each node gets a /%d; use /%d or larger, or set %s in args.controllerManager", p, mask, mask, nodeMaskFlag(p))
	case p.Addr().Is6() && mask-p.Bits() > 16: // clusterSubnetMaxDiff of the controller-manager
		k.addf(clusterCIDRs, "%s is too large, because each node gets a /%d and Kubernetes supports 65536 nodes; use /%d or smaller", p, mask, mask-16)
	}
}

func (k *checker) dns() {
	n := k.cfg.Network
	const path = "network.clusterDNS"
	for i, a := range n.ClusterDNS {
		inside := false
		for _, p := range n.ServiceCIDRs {
			inside = inside || p.Contains(a)
			switch {
			case p.Contains(a) && a == p.Addr():
				k.addf(path, "%s is the network address of %s; use another address, such as the tenth", a, p)
			case p.Contains(a) && a == p.Addr().Next() && p == n.ServiceCIDRs[0]:
				k.addf(path, "%s is the address of the kubernetes service; use another address, such as the tenth of %s", a, p)
			}
		}
		if !inside && len(n.ServiceCIDRs) > 0 {
			k.addf(path, "%s is not in network.serviceCIDRs %s (%s)", a, strings.Join(Texts(n.ServiceCIDRs), ", "), k.origins[serviceCIDRs])
		}
		for _, other := range n.ClusterDNS[:i] {
			if other.Is6() == a.Is6() {
				k.addf(path, "%s and %s are both %s; use one address per IP family", other, a, family(a))
			}
		}
	}
}

func (k *checker) nodePorts() {
	r, port := k.cfg.Network.ServiceNodePortRange, k.cfg.API.HTTPSPort
	if r.First <= port && port <= r.Last {
		k.addf("network.serviceNodePortRange", "%s contains port %d of the API server (%s); use another range", r, port, k.origins["api.httpsPort"])
	}
	for _, p := range reservedPorts {
		if r.First <= p && p <= r.Last {
			k.addf("network.serviceNodePortRange", "%s contains port %d, which is reserved for Kubernetes; use another range", r, p)
			return
		}
	}
}

// short removes the examples and regular expressions from a message of apimachinery.
func short(message string) string {
	text, _, _ := strings.Cut(message, " (e.g.")
	return text
}
