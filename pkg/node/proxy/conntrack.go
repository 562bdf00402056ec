package proxy

import (
	"context"
	"fmt"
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

// sweeper removes the tracked TCP connections to hidden endpoints that never got an answer. The next
// attempt of their clients then goes to another endpoint. kube-proxy does that only for UDP.
type sweeper struct {
	hidden  func() sets.Set[netip.Addr]
	changed wakeup.Signal
	sweeps  atomic.Int32 // since the last change
}

// start begins a series of sweeps.
func (s *sweeper) start() {
	s.sweeps.Store(0)
	s.changed.Send()
}

func (s *sweeper) run(ctx context.Context) {
	loop := poll.Loop{Changed: s.changed, Settle: firstSweep, Warning: "failed to remove tracked connections to a node that does not respond"}
	_ = loop.RunTimed(ctx, func(context.Context) (time.Duration, error) { // no error is permanent
		hidden := s.hidden()
		if len(hidden) == 0 {
			return 0, nil
		}
		if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET, unanswered{hidden}); err != nil {
			return 0, fmt.Errorf("delete IPv4 connections: %w", err)
		}
		if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, unix.AF_INET6, unanswered{hidden}); err != nil {
			return 0, fmt.Errorf("delete IPv6 connections: %w", err)
		}
		if pause := firstSweep << s.sweeps.Add(1); pause <= lastSweep {
			return pause, nil
		}
		return 0, nil
	})
}

// unanswered selects the TCP connections that wait for the first packet of one of some endpoints.
type unanswered struct{ endpoints sets.Set[netip.Addr] }

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (u unanswered) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	tcp, ok := flow.ProtoInfo.(*netlink.ProtoInfoTCP)
	endpoint, _ := netip.AddrFromSlice(flow.Reverse.SrcIP)
	return ok && tcp.State == nl.TCP_CONNTRACK_SYN_SENT && u.endpoints.Has(endpoint.Unmap())
}
