package floating

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
)

// quiet is the time without any packet after which a holder asks whether it can still receive.
const quiet = 3 * time.Second

// ear is what a machine hears on one link. Silence has two causes: all other candidates have failed, or
// this machine receives nothing. The response of any neighbor, such as a router, tells them apart.
type ear struct {
	heard      time.Time // the last packet of another machine
	asked      time.Time
	unanswered int // questions since then
}

func (e *ear) hear(now time.Time) {
	e.heard = now
	e.unanswered = 0
}

// deaf reports whether no neighbor has responded to several questions.
func (e *ear) deaf() bool { return e.unanswered > fastProbes }

// ask reports whether to send a question now, and counts it.
func (e *ear) ask(now time.Time, allows func(lane) bool) bool {
	interval := probeInterval
	if e.deaf() {
		interval = overdue
	}
	if now.Sub(e.asked) < interval || !allows(urgent) {
		return false
	}
	e.asked = now
	e.unanswered++
	return true
}

// witnesses returns the machines on a link that may respond to a question: routers, then neighbors, with
// those of the cluster last.
func witnesses(l link, ip netip.Addr, isMember func(mac string) bool) []netip.Addr {
	family := netlink.FAMILY_V6
	if ip.Is4() {
		family = netlink.FAMILY_V4
	}
	// Without the lists, the machine waits for a packet that it has not asked for.
	routes, _ := netlink.RouteListFiltered(family, &netlink.Route{LinkIndex: l.Index}, netlink.RT_FILTER_OIF|netlink.RT_FILTER_DST)
	neighbors, _ := netlink.NeighList(l.Index, family)
	slices.SortFunc(neighbors, func(a, b netlink.Neigh) int { return cmp.Compare(a.Confirmed, b.Confirmed) })
	var first, last []netip.Addr
	for _, r := range routes {
		a, _ := netip.AddrFromSlice(r.Gw)
		first = append(first, a.Unmap())
	}
	for _, n := range neighbors {
		a, _ := netip.AddrFromSlice(n.IP)
		if len(n.HardwareAddr) == 0 || isMember(n.HardwareAddr.String()) {
			last = append(last, a.Unmap())
		} else if !slices.Contains(first, a.Unmap()) {
			first = append(first, a.Unmap())
		}
	}
	return slices.DeleteFunc(append(first, last...), func(a netip.Addr) bool { return !a.IsGlobalUnicast() && !a.IsLinkLocalUnicast() })
}
