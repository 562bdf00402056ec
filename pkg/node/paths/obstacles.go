package paths

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// obstacle is what keeps a path from working.
type obstacle struct {
	cause, remedy string
	blocks        []firewall.Block // in place of a remedy
	certain       bool             // it was seen on this host
}

// findObstacle returns what on this host stops a packet from the pod to some endpoints.
func (t trial) findObstacle(p firewall.Packet, endpoints ...netip.AddrPort) obstacle {
	var packets []firewall.Packet
	if o := t.inRoutes(podAddress(t.cidr), nil); o.certain {
		return o
	}
	for _, to := range endpoints {
		list := t.packets(p, to)
		if o := inSysctls(list[0]); o.certain {
			return o
		}
		if o := t.inRoutes(to.Addr(), &netlink.RouteGetOptions{Iif: podInterface, SrcAddr: podAddress(t.cidr).AsSlice()}); o.certain {
			return o
		}
		packets = append(packets, list...)
	}
	return t.inFirewall(packets)
}

func (t trial) inFirewall(packets []firewall.Packet) obstacle {
	rules := t.rules()
	blocks, verb := rules.Blocks(packets...), "may drop"
	if len(blocks) == 0 {
		return obstacle{}
	}
	if certain := firewall.Certain(blocks); len(certain) > 0 {
		blocks, verb = certain, "drops"
	}
	for _, other := range firstFew(t.peers, maxAllowed) {
		blocks = append(blocks, firewall.Certain(rules.Blocks(t.encapsulated(other, 0)...))...)
	}
	return obstacle{cause: fmt.Sprintf("the firewall %s their packets with %s", verb, blocks[0]), blocks: rules.Complete(t.host, blocks), certain: blocks[0].Certain}
}

// inSysctls finds a setting that keeps the host from forwarding a packet or its reply.
func inSysctls(p firewall.Packet) obstacle {
	keys := []string{"net/ipv6/conf/all/forwarding"}
	if p.To.Addr().Is4() {
		keys = []string{"net/ipv4/ip_forward", "net/ipv4/conf/" + p.In + "/forwarding", "net/ipv4/conf/" + p.Out + "/forwarding"}
	}
	for i, key := range keys {
		if value, _ := os.ReadFile("/proc/sys/" + key); p.Out == "" || string(value) != "0\n" {
			continue
		}
		settings := key + "=1"
		if i > 0 { // only a change of this one reaches all interfaces, also future ones
			settings = keys[0] + "=0 " + keys[0] + "=1"
		}
		return obstacle{cause: "the sysctl " + key + " is 0", remedy: "sysctl -w " + settings + " # also check /etc/sysctl.d", certain: true}
	}
	return obstacle{}
}

// inRoutes finds a route or a routing rule that takes the packets for a pod elsewhere.
func (t trial) inRoutes(to netip.Addr, from *netlink.RouteGetOptions) obstacle {
	want := t.tunnel().link
	if t.cidr.Contains(to) {
		want = podlink.Prefix
	}
	isOwn := func(r netlink.Route) bool { return strings.HasPrefix(linkName(r.LinkIndex), want) }
	used, _ := routeTo(to, from)
	if !t.host.Pods.Contains(to) || isOwn(used) {
		return obstacle{}
	}
	ip, family := "ip", netlink.FAMILY_V4
	if to.Is6() {
		ip, family = "ip -6", netlink.FAMILY_V6
	}
	main, _ := netlink.RouteList(nil, family)
	main = slices.DeleteFunc(main, func(r netlink.Route) bool { return prefixBits(r) < t.host.Pods.Bits() || !r.Dst.Contains(to.AsSlice()) })
	slices.SortStableFunc(main, func(a, b netlink.Route) int { return prefixBits(b) - prefixBits(a) })
	leads := fmt.Sprintf("leads packets for %s to %s", to, linkName(used.LinkIndex))
	switch {
	case len(main) == 0: // the pod has ended, or kelp is about to add the route
		return obstacle{}
	case !isOwn(main[0]):
		hidesOwn := slices.ContainsFunc(main, isOwn) || !t.cidr.Contains(to)
		return obstacle{cause: fmt.Sprintf("the route %s %s", main[0].Dst, leads), remedy: fmt.Sprintf("%s route del %s", ip, main[0].Dst), certain: hidesOwn}
	case used.Table == unix.RT_TABLE_MAIN: // the routes have just changed
		return obstacle{}
	}
	return obstacle{
		cause:   fmt.Sprintf("a routing rule (see %s rule) %s", ip, leads),
		remedy:  fmt.Sprintf("%s rule add to %s lookup main priority 1 # also add this to the network configuration of the host", ip, t.host.Pods),
		certain: true,
	}
}

func prefixBits(r netlink.Route) (bits int) {
	if r.Dst != nil {
		bits, _ = r.Dst.Mask.Size()
	}
	return bits
}

// inMTU explains why only packets of pods up to a size arrive.
func (t trial) inMTU(size int) obstacle {
	node := t.pod.node
	if link, err := netlink.LinkByName(node.Uplink); err == nil && link.Attrs().MTU < node.UplinkMTU {
		return obstacle{
			cause:   fmt.Sprintf("the MTU of %s has changed from %d to %d", node.Uplink, node.UplinkMTU, link.Attrs().MTU),
			remedy:  fmt.Sprintf("ip link set dev %s mtu %d # or set the smaller one on all nodes, and reboot them", node.Uplink, node.UplinkMTU),
			certain: true,
		}
	}
	carried := size + t.tunnel().overhead
	return obstacle{
		cause:  fmt.Sprintf("%s has the MTU %d, but only packets up to %d bytes arrive", node.Uplink, node.UplinkMTU, carried),
		remedy: fmt.Sprintf("ip link set dev %s mtu %d # on all nodes; also add this to their network configuration", node.Uplink, carried),
	}
}
