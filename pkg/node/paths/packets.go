package paths

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

// maxAllowed limits the nodes that one command allows in a firewall.
const maxAllowed = 10

// tunnel is the way to the pods of other nodes.
type tunnel struct {
	link     string
	port     uint16 // 0 if packets are not encapsulated
	overhead int    // the fewest bytes that it adds
}

// String says what a firewall between nodes must allow.
func (t tunnel) String() string {
	if t.port == 0 {
		return "the addresses of pods"
	}
	return fmt.Sprintf("%d/udp", t.port)
}

func (t trial) tunnel() tunnel {
	families, found := map[config.NetworkBackend][2]tunnel{
		config.BackendVXLAN:     {{"flannel.1", 8472, 50}, {"flannel-v6.1", 8472, 70}},
		config.BackendWireGuard: {{"flannel-wg", 51820, 60}, {"flannel-wg-v6", 51821, 60}},
	}[t.cfg.Network.Backend]
	switch {
	case !found:
		return tunnel{link: t.pod.node.Uplink}
	case t.cidr.Addr().Is4():
		return families[0]
	}
	return families[1]
}

// packets completes a packet from the pod to an endpoint, and returns all that the host sees of it.
func (t trial) packets(p firewall.Packet, to netip.AddrPort) []firewall.Packet {
	p.From, p.To = netip.AddrPortFrom(podAddress(t.cidr), firewall.ClientPort), to
	p.In, p.Class = podInterface, firewall.Class{From: t.host.Pods}
	route, _ := routeTo(to.Addr(), nil)
	if route.Type != unix.RTN_LOCAL {
		p.Out, p.Class.To = linkName(route.LinkIndex), only(to.Addr())
	}
	if t.host.Pods.Contains(to.Addr()) {
		p.Class.To = t.host.Pods
	}
	list := p.WithReply()
	if i := slices.IndexFunc(t.peers, func(o peer) bool { return o.pods.Contains(to.Addr()) }); i >= 0 {
		list = append(list, t.encapsulated(t.peers[i], p.Length)...)
	}
	return list
}

// encapsulated returns the packets of the tunnel to a node. Neither is a reply to the other.
func (t trial) encapsulated(other peer, length int) []firewall.Packet {
	port, node := t.tunnel().port, t.pod.node
	if port == 0 {
		return nil
	}
	own, remote := netip.AddrPortFrom(t.host.Address, port), netip.AddrPortFrom(other.kubelet.Addr(), port)
	length += t.tunnel().overhead
	return []firewall.Packet{
		{Protocol: "udp", From: own, To: remote, Out: node.Uplink, Length: length, Class: firewall.Class{To: only(remote.Addr()), UDPPort: port}},
		{Protocol: "udp", From: remote, To: own, In: node.Uplink, Length: length, Class: firewall.Class{From: only(remote.Addr()), UDPPort: port}},
	}
}

// kubeletProbe returns the packets without which a pod of this node does not become ready.
func (t trial) kubeletProbe(to netip.AddrPort) []firewall.Packet {
	if !t.cidr.Contains(to.Addr()) {
		return nil
	}
	from := netip.AddrPortFrom(t.cidr.Addr().Next(), firewall.ClientPort)
	to = netip.AddrPortFrom(to.Addr(), firewall.ClientPort) // probes have a port of their own
	return firewall.Packet{Protocol: "tcp", From: from, To: to, Out: firewall.PodInterface, Class: firewall.Class{To: t.host.Pods}}.WithReply()
}

func only(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

func routeTo(a netip.Addr, options *netlink.RouteGetOptions) (_ netlink.Route, found bool) {
	routes, _ := netlink.RouteGetWithOptions(a.AsSlice(), options) // fails for a route that drops packets
	if len(routes) == 0 {
		return netlink.Route{}, false
	}
	return routes[0], true
}

func linkName(index int) string {
	link, err := netlink.LinkByIndex(index)
	if err != nil {
		return "no interface"
	}
	return link.Attrs().Name
}
