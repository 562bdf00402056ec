package firewall

import (
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// PodInterface stands for the interface of any pod.
const PodInterface = podlink.Prefix + "1"

// Host describes a node in one IP family.
type Host struct {
	// Address is the node's address, and Interface has it.
	Address   netip.Addr
	Interface string
	// Pods is the range of the pods of all nodes.
	Pods    netip.Prefix
	APIPort uint16
}

// Hosts returns this node in each IP family of the cluster.
func Hosts(cfg config.Config) (list []Host) {
	for _, pods := range cfg.Network.ClusterCIDRs {
		if i := slices.IndexFunc(cfg.Node.IPs, func(a netip.Addr) bool { return a.Is4() == pods.Addr().Is4() }); i >= 0 {
			a := cfg.Node.IPs[i]
			list = append(list, Host{Address: a, Interface: interfaceWith(a), Pods: pods.Masked(), APIPort: uint16(cfg.API.HTTPSPort)})
		}
	}
	return list
}

func interfaceWith(a netip.Addr) string {
	all, _ := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if i := slices.IndexFunc(all, func(own netlink.Addr) bool { return own.IP.Equal(a.AsSlice()) }); i >= 0 {
		if link, err := netlink.LinkByIndex(all[i].LinkIndex); err == nil {
			return link.Attrs().Name
		}
	}
	return "unknown"
}

func (h Host) pod(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(h.Pods.Addr().Next().Next(), port)
}

// outside returns an address for documentation, which stands for the internet. Nothing is sent to it.
func (h Host) outside(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr(either(h.Address.Is4(), "203.0.113.77", "3fff::77")), port)
}

// Internal returns the packets that each node needs: to the API, to DNS, and the kubelet's probes.
func (h Host) Internal() []Packet {
	client, node := h.pod(ClientPort), netip.AddrPortFrom(h.Pods.Addr().Next(), ClientPort)
	return slices.Concat(
		Packet{Protocol: "tcp", From: client, To: netip.AddrPortFrom(h.Address, h.APIPort), In: PodInterface, Class: Class{From: h.Pods}}.WithReply(),
		Packet{Protocol: "udp", From: client, To: h.pod(53), In: PodInterface, Out: PodInterface, Class: Class{From: h.Pods, To: h.Pods}}.WithReply(),
		Packet{Protocol: "tcp", From: node, To: h.pod(8080), Out: PodInterface, Class: Class{To: h.Pods}}.WithReply(),
	)
}

// Visit returns the packets of a client on the internet, if a port of the node leads to that of a pod.
func (h Host) Visit(protocol string, port, target uint16) []Packet {
	return Packet{
		Protocol: protocol, From: h.outside(ClientPort), Service: netip.AddrPortFrom(h.Address, port), To: h.pod(target),
		In: h.Interface, Out: PodInterface, Class: Class{To: h.Pods},
	}.WithReply()
}

// Bypassed returns what would close a port for a process of the host, but does not close it for a pod.
func (r Rules) Bypassed(h Host, protocol string, port, target uint16) []Block {
	if len(r.Blocks(h.Visit(protocol, port, target)...)) > 0 {
		return nil
	}
	from := h.outside(ClientPort)
	anyone := Class{From: netip.PrefixFrom(from.Addr(), 0)}
	return Certain(r.Blocks(Packet{Protocol: protocol, From: from, To: netip.AddrPortFrom(h.Address, port), In: h.Interface, Class: anyone}))
}

// Complete adds what else keeps the node from working, so that one command is enough. It adds traffic
// with the internet only if the same rules drop it: a rule of its own is a decision of the user.
func (r Rules) Complete(h Host, blocks []Block) []Block {
	blocks = slices.Concat(blocks, slices.DeleteFunc(Certain(r.Blocks(h.Internal()...)), Block.OpenedByKelp))
	outgoing := Packet{Protocol: "tcp", From: h.pod(ClientPort), To: h.outside(443), In: PodInterface, Out: h.Interface, Class: Class{From: h.Pods}}
	for _, b := range r.Blocks(append(outgoing.WithReply(), h.Visit("tcp", 443, 443)...)...) {
		if slices.ContainsFunc(blocks, func(known Block) bool { return known.chain == b.chain && known.rule == b.rule }) {
			blocks = append(blocks, b)
		}
	}
	return blocks
}

// OpenedByKelp reports whether the block is the policy of FORWARD, as Docker sets it. A running kelp adds
// rules for pods to that chain.
func (b Block) OpenedByKelp() bool {
	usual := b.table.program == "iptables" || b.table.program == "ip6tables"
	return usual && b.table.name == "filter" && b.base.hook == "forward" && b.rule == ""
}
