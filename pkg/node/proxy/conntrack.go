package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// kube-proxy does not report when it has written its rules, so there are several sweeps. The pause
// between them doubles.
const firstSweep, lastSweep = 250 * time.Millisecond, 4 * time.Second

// sweeper removes stale tracked connections. The next packet of their clients then goes to another
// endpoint, which accepts a new connection and resets an old one.
type sweeper struct {
	changed wakeup.Signal
	sweeps  atomic.Int32 // since the last change
}

// start begins a series of sweeps.
func (s *sweeper) start() {
	s.sweeps.Store(0)
	s.changed.Send()
}

func (s *sweeper) run(ctx context.Context, find func(last bool) stale) {
	loop := poll.Loop{Changed: s.changed, Settle: firstSweep, Warning: "failed to remove stale tracked connections"}
	ended := sets.New[connection]()                                           // in this series; a prompt can get lost
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { // no error is permanent
		pause := firstSweep << min(s.sweeps.Add(1), 16)
		last := pause > lastSweep
		f := filter{stale: find(last), ended: ended}
		if f.empty() {
			return 0, nil
		}
		err := errors.Join(f.remove(), prompt(ctx, ended))
		if last {
			clear(ended)
			return 0, err
		}
		return pause, err
	})
}

// connection is a TCP connection as its client sees it.
type connection struct{ client, service netip.AddrPort }

// filter selects the stale connections, and collects those that were open.
type filter struct {
	stale
	ended sets.Set[connection]
}

func (f filter) remove() error {
	if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, f); err != nil {
		return fmt.Errorf("delete IPv4 connections: %w", err)
	}
	if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET6, f); err != nil {
		return fmt.Errorf("delete IPv6 connections: %w", err)
	}
	return nil
}

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (f filter) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	service := addrPort(flow.Forward.DstIP, flow.Forward.DstPort)
	endpoint := addrPort(flow.Reverse.SrcIP, flow.Reverse.SrcPort)
	if flow.Forward.Protocol == unix.IPPROTO_UDP {
		current, swept := f.udp[service]
		return swept && !current.Has(endpoint.Addr())
	}
	tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	switch {
	case !ok:
		return false
	case tcp.State == nl.TCP_CONNTRACK_SYN_SENT:
		return f.hidden.Has(endpoint.Addr()) || f.gone.Has(endpoint)
	case service == endpoint || !f.gone.Has(endpoint):
		return false
	case tcp.State == nl.TCP_CONNTRACK_ESTABLISHED:
		f.ended.Insert(connectionOf(flow))
	}
	return true
}

func connectionOf(flow *netlink.ConntrackFlow) connection {
	return connection{client: addrPort(flow.Forward.SrcIP, flow.Forward.SrcPort), service: addrPort(flow.Forward.DstIP, flow.Forward.DstPort)}
}

func addrPort(ip net.IP, port uint16) netip.AddrPort {
	a, _ := netip.AddrFromSlice(ip) // an invalid one matches nothing
	return netip.AddrPortFrom(a.Unmap(), port)
}
