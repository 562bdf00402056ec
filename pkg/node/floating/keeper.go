package floating

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// handoverTimeout is how long a stop waits for other machines to take the addresses. Many addresses
// need more time for their offers, up to leaveTimeout.
const handoverTimeout = 1500 * time.Millisecond

// target is an address as it concerns this machine.
type target struct {
	Address
	// Able is whether the machine can serve it now.
	Able bool
	// Observe is whether the machine finds its holder even if it is no candidate.
	Observe bool
	// Closing is whether the machine accepts no new connections, because it hands the address over.
	Closing bool
}

// keeper takes, announces and releases addresses on this machine.
type keeper struct {
	node    string
	filter  *filter
	targets func() []target
	// observed is called after each step.
	observed func(context.Context, host, []Status)
	// leaving reports whether kelp stops without starting again.
	leaving func(context.Context) bool
	// compare returns the standing of this machine among its peers. It can be nil.
	compare func() peers.Standing
	// changed gets a signal when targets has another result.
	changed wakeup.Signal

	inspected atomic.Bool // whether host is up to date
	sockets   sockets

	mu       sync.Mutex // held during a step, and for each claim
	host     host
	entries  map[netip.Addr]*entry
	all      []*entry // the same entries, in the order of the last step
	pacer    pacer
	round    time.Duration // within which a holder of all addresses announces each
	stepped  time.Time
	standing peers.Standing    // at the last step
	members  map[string]string // the nodes that have been candidates, by their MAC addresses
}

// run keeps the addresses until ctx is done. It releases those of an earlier run that are no
// targets any more.
func (k *keeper) run(ctx context.Context, earlier []netip.Addr) error {
	k.prepare(earlier)
	defer k.sockets.closeAll()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return k.filter.watch(ctx) })
	group.Go(func() error { return k.watchHost(ctx) })
	loop := poll.Loop{Changed: k.changed, Settle: tick}
	_ = loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { return k.step(ctx, k.targets()), nil }) // no step fails
	k.handOver(context.WithoutCancel(ctx))
	return group.Wait()
}

func (k *keeper) prepare(earlier []netip.Addr) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.entries = map[netip.Addr]*entry{}
	k.members = map[string]string{}
	k.sockets.open = map[socketKey]*openSocket{}
	k.sockets.got = k.hear
	for _, ip := range earlier {
		k.entries[ip] = &entry{}
	}
}

// watchHost notices changes of interfaces and addresses, except for the renewal of floating ones.
func (k *keeper) watchHost(ctx context.Context) error {
	groups := []uint{unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR}
	return netevents.Watch(ctx, unix.NETLINK_ROUTE, groups, func(m syscall.NetlinkMessage) {
		const flags = 2 // the offset in struct ifaddrmsg
		if m.Header.Type != unix.RTM_NEWADDR || len(m.Data) <= flags || m.Data[flags]&(unix.IFA_F_DEPRECATED|unix.IFA_F_PERMANENT) != unix.IFA_F_DEPRECATED {
			k.inspected.Store(false)
			k.changed.Send()
		}
	})
}

// step acts once for each target. It returns the time until the next step, 0 if none is needed.
func (k *keeper) step(ctx context.Context, targets []target) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.inspected.Swap(true) || time.Since(k.stepped) > stall {
		h, err := inspectHost()
		if err != nil { // also if an interface has changed meanwhile
			log.G(ctx).WithError(err).Debug("failed to inspect network interfaces")
			k.inspected.Store(false)
			return tick
		}
		k.host = h
	}
	k.stepped = time.Now()
	if k.compare != nil {
		k.standing = k.compare()
	}
	k.rememberMembers(targets)
	protected := k.track(ctx, targets)
	unprotected := k.filter.ensure(ctx, append(closingRules(targets), rulesFor(protected)...))
	k.all, k.round = inTurn(slices.Collect(maps.Values(k.entries))), time.Duration(len(targets))*announceInterval
	for _, e := range k.all {
		e.report(ctx, k.advance(e, time.Now(), unprotected))
	}
	var list []Status
	for _, t := range targets {
		if e := k.entries[t.IP]; e != nil {
			list = append(list, e.status)
		}
	}
	k.sockets.closeUnused()
	k.observed(ctx, k.host, list)
	if len(k.entries) == 0 && unprotected == nil {
		return 0
	}
	return tick
}

// track updates the entries, and releases addresses without one. It returns the addresses that
// the machine has or may take.
func (k *keeper) track(ctx context.Context, targets []target) (protected []Address) {
	tracked := map[netip.Addr]bool{}
	for _, t := range targets {
		_, assigned := k.host.floating[t.IP]
		e := k.entries[t.IP]
		involved := assigned || t.rankOf(k.node) >= 0 || e != nil && e.contest.holding
		if !involved && !t.Observe {
			continue
		}
		if e == nil || !e.target.IP.IsValid() {
			e = &entry{contest: newContest(time.Now(), assigned)}
			k.entries[t.IP] = e
		}
		e.target, tracked[t.IP] = t, true
		if involved && !k.host.fixed[t.IP] {
			protected = append(protected, t.Address)
		}
	}
	for ip, e := range k.entries {
		if !tracked[ip] {
			e.report(ctx, Status{Address: ip, Problem: problemOf(k.host.unassign(ip))})
			delete(k.entries, ip)
		}
	}
	return protected
}

// handOver offers the addresses that the machine cannot serve after the stop, and waits until other
// machines have them. It keeps the others for their lifetime, and takes none.
func (k *keeper) handOver(ctx context.Context) {
	targets := slices.Clone(k.targets())
	leaving := slices.ContainsFunc(targets, func(t target) bool { return !t.forAPI() && k.holds(t.IP) }) && k.leaving(ctx)
	for i, t := range targets {
		targets[i].Able = t.Able && k.holds(t.IP) && !t.forAPI() && !leaving
	}
	waiting := func(t target) bool {
		return !t.Able && k.holds(t.IP) && t.hasCandidateBesides(k.node)
	}
	limit := min(handoverTimeout+time.Duration(len(targets)/mostPackets)*time.Second, leaveTimeout)
	for start := time.Now(); slices.ContainsFunc(targets, waiting) && time.Since(start) < limit; poll.Pause(ctx, tick/2) {
		k.step(ctx, targets)
	}
}

// holds reports whether the machine has assigned an address.
func (k *keeper) holds(ip netip.Addr) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, assigned := k.host.floating[ip]
	return assigned
}
