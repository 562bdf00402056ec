package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// standInProtocol marks the routes with which this machine stands in for a pod. No routing daemon has it.
	standInProtocol = 107
	// prompts is how often each client is prompted, at the pace at which its kernel responds.
	prompts = 3
)

// endDirect resets the connections of local clients to the addresses of pods that are gone. For a moment,
// this machine takes those addresses for its own, so its kernel resets whatever arrives for them.
func endDirect(ctx context.Context, gone sets.Set[netip.Addr]) (err error) {
	open, err := connectionsTo(gone)
	if len(open) == 0 {
		return err
	}
	defer func() { err = errors.Join(err, removeStandIns()) }()
	used := sets.New[netip.Addr]()
	for c := range open {
		used.Insert(c.service.Addr())
	}
	for pod := range used {
		const loopback = 1
		route := &netlink.Route{
			Dst:   &net.IPNet{IP: pod.AsSlice(), Mask: net.CIDRMask(pod.BitLen(), pod.BitLen())},
			Table: unix.RT_TABLE_LOCAL, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST, LinkIndex: loopback, Protocol: standInProtocol,
		}
		if failure := netlink.RouteAdd(route); failure != nil {
			err = errors.Join(err, fmt.Errorf("add route for %s: %w", pod, failure))
		}
	}
	for range prompts {
		err = errors.Join(err, prompt(ctx, open))
		poll.Pause(ctx, 2*firstSweep)
	}
	return err
}

// connectionsTo returns the open TCP connections whose clients have named one of some addresses.
func connectionsTo(addresses sets.Set[netip.Addr]) (open sets.Set[connection], err error) {
	open = sets.New[connection]()
	for _, family := range []netlink.InetFamily{unix.AF_INET, unix.AF_INET6} {
		flows, failure := netlink.ConntrackTableList(netlink.ConntrackTable, family)
		if failure != nil { // a list that was interrupted still has flows
			err = errors.Join(err, fmt.Errorf("list connections: %w", failure))
		}
		for _, flow := range flows {
			c := connectionOf(flow)
			if tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP); ok && tcp.State == nl.TCP_CONNTRACK_ESTABLISHED && addresses.Has(c.service.Addr()) {
				open.Insert(c)
			}
		}
	}
	return open, err
}

// removeStandIns removes the routes of endDirect, also those that a crash has left.
func removeStandIns() error {
	own := &netlink.Route{Table: unix.RT_TABLE_LOCAL, Protocol: standInProtocol}
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, own, netlink.RT_FILTER_TABLE|netlink.RT_FILTER_PROTOCOL)
	for _, r := range routes {
		err = errors.Join(err, netlink.RouteDel(&r))
	}
	return err
}
