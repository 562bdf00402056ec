package network

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

const (
	// strangersChain sees the destination that the client has asked for, so published ports are not affected.
	strangersChain = "prerouting"
	vxlanPort      = "udp dport 8472"
	// innerSourceMAC is the place of the sender's interface in a packet of VXLAN.
	innerSourceMAC = "@th,176,48"
	fromPods       = `iifname "` + podlink.Prefix + `*"`
)

// peers are the Nodes as senders of packets.
type peers struct {
	addresses []netip.Addr
	// vteps are the random hardware addresses of their VXLAN interfaces, as numbers. They identify a node whose
	// packets a router gives another source than the Node has.
	vteps []string
}

func peersOf(nodes []*corev1.Node) (p peers) {
	for _, node := range nodes {
		texts := []string{node.Annotations[annotationPrefix+"/public-ip"], node.Annotations[annotationPrefix+"/public-ipv6"]}
		for _, address := range node.Status.Addresses {
			texts = append(texts, address.Address)
		}
		for _, text := range texts {
			if address, err := netip.ParseAddr(text); err == nil { // otherwise a host name
				p.addresses = append(p.addresses, address.Unmap().WithZone(""))
			}
		}
		for _, key := range []string{"/backend-data", "/backend-v6-data"} {
			var data struct{ VtepMAC string }
			_ = json.Unmarshal([]byte(node.Annotations[annotationPrefix+key]), &data) // other backends have no address
			if mac, err := net.ParseMAC(data.VtepMAC); err == nil && len(mac) == 6 {
				p.vteps = append(p.vteps, fmt.Sprintf("%#x", []byte(mac)))
			}
		}
	}
	slices.SortFunc(p.addresses, netip.Addr.Compare)
	slices.Sort(p.vteps)
	return peers{slices.Compact(p.addresses), slices.Compact(p.vteps)}
}

// family is an address family in the words of nft.
type family struct {
	name, addressType string
	is6               bool
}

var families = []family{{"ip", "ipv4_addr", false}, {"ip6", "ipv6_addr", true}}

// rules returns one rule for each prefix of this family. The format takes the family and the prefix.
func (f family) rules(format string, prefixes []netip.Prefix) (list []string) {
	for _, prefix := range prefixes {
		if prefix.Addr().Is6() == f.is6 {
			list = append(list, fmt.Sprintf(format, f.name, prefix.Masked()))
		}
	}
	return list
}

// addStrangerRules adds the commands that replace strangersTable.
func addStrangerRules(tx *knftables.Transaction, n config.Network, nodes peers, own []netip.Addr) {
	tx.Add(&knftables.Table{}) // Delete fails without a table
	tx.Delete(&knftables.Table{})
	tx.Add(&knftables.Table{Comment: knftables.PtrTo("kelp: only nodes and pods can reach the pod network")})
	var ranges, fromOutside, vxlan, forwarded []string
	for _, f := range families {
		set := "nodes-" + f.name
		tx.Add(&knftables.Set{Name: set, Type: f.addressType})
		for _, address := range nodes.addresses {
			if address.Is6() == f.is6 {
				tx.Add(&knftables.Element{Set: set, Key: []string{address.String()}})
			}
		}
		fromNodes := fmt.Sprintf("%s saddr @%s accept", f.name, set)
		ranges = append(ranges, f.rules("%s daddr %s goto to-pods", slices.Concat(n.ClusterCIDRs, n.ServiceCIDRs))...)
		fromOutside = append(append(fromOutside, fromNodes), f.rules("%s saddr %s accept", n.AllowedSources)...)
		if n.Backend == config.BackendHostGW { // the pods of other nodes have no interface of their own
			fromOutside = append(fromOutside, f.rules("%s saddr %s accept", n.ClusterCIDRs)...)
		}
		vxlan = append(vxlan, fromNodes)
		// Another node would see the address of this one, and can have addresses that its Node does not show.
		forwarded = append(forwarded, f.rules(fromPods+" %s daddr != %s "+vxlanPort+" drop", n.ClusterCIDRs)...)
	}
	addChain(tx, &knftables.Chain{Name: "to-pods"}, slices.Concat([]string{
		"ct state established,related accept", `iifname "lo" accept`, fromPods + " accept", `iifname "flannel*" accept`,
		"fib daddr . iif type local accept", // a network of the host can overlap with the ranges
	}, fromOutside, []string{"counter drop"}))
	if n.Backend == config.BackendVXLAN {
		if len(nodes.vteps) > 0 {
			vxlan = append(vxlan, innerSourceMAC+" { "+strings.Join(nodes.vteps, ", ")+" } accept")
		}
		addChain(tx, &knftables.Chain{Name: "to-vxlan"}, slices.Concat([]string{fromPods + " drop", `iifname "flannel*" drop`}, vxlan, []string{"counter drop"}))
		addChain(tx, hooked("input", knftables.FilterType, knftables.InputHook, knftables.FilterPriority), []string{vxlanPort + " goto to-vxlan"})
		addChain(tx, hooked("forward", knftables.FilterType, knftables.ForwardHook, knftables.FilterPriority), forwarded)
	}
	addChain(tx, hooked(strangersChain, knftables.FilterType, knftables.PreroutingHook, knftables.DNATPriority+"-20"), ranges)
	if n.Backend == config.BackendHostGW {
		addChain(tx, hooked("postrouting", knftables.NATType, knftables.PostroutingHook, knftables.SNATPriority+"-1"), sourceRules(n, own))
	}
}

// sourceRules give the connections of this node to pods of other nodes a source that these nodes know. The kernel
// would choose any address of the interface, such as a temporary one.
func sourceRules(n config.Network, own []netip.Addr) (list []string) {
	for _, f := range families {
		if i := slices.IndexFunc(own, func(a netip.Addr) bool { return a.Is6() == f.is6 }); i >= 0 {
			format := `oifname != "` + podlink.Prefix + `*" %[1]s daddr %[2]s %[1]s saddr != %[2]s snat %[1]s to ` + own[i].String()
			list = append(list, f.rules(format, n.ClusterCIDRs)...)
		}
	}
	return list
}

func hooked(name string, kind knftables.BaseChainType, hook knftables.BaseChainHook, priority knftables.BaseChainPriority) *knftables.Chain {
	return &knftables.Chain{Name: name, Type: &kind, Hook: &hook, Priority: &priority}
}

func addChain(tx *knftables.Transaction, chain *knftables.Chain, rules []string) {
	tx.Add(chain)
	for _, rule := range rules {
		tx.Add(&knftables.Rule{Chain: chain.Name, Rule: rule})
	}
}
