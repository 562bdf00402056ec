package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// calmRequests is how many requests in a row must get their page before an outage counts as over.
const calmRequests = 60

// event is something that happens to a server while sites have visitors.
type event struct {
	rows map[outageRow]website.Target
	// confined has all its replicas on that server. It can be empty.
	confined  website.Site
	addresses placement
	// held gets a connection that stays open. It can be empty.
	held website.Target
	// Only the fault is required.
	prepare, fault, repair step
}

func (c outageCluster) events() []event {
	type rows = map[outageRow]website.Target
	gateway := func(s website.Site) website.Target {
		return website.Target{Site: s, Address: floatingSite, Dial: c.lab.Dial}
	}
	service := website.Target{Site: front, Address: front.Address, Dial: c.lab.Dial}
	unplug := func(h *hosts.Host, ctx context.Context) error { return c.lab.Disconnect(ctx, h) }
	plug := func(h *hosts.Host, ctx context.Context) error { return c.lab.Reconnect(ctx, h) }
	plugWithAPI := func(h *hosts.Host, ctx context.Context) error { return errors.Join(plug(h, ctx), c.restoreQuorum(ctx)) }
	return append(c.halfBrokenEvents(gateway(front)), []event{
		{
			rows:     rows{twoTiers: gateway(front), loadBalancer: service, oneReplica: gateway(single), grownCluster: gateway(early)},
			confined: single, fault: unplug, repair: plug,
		},
		{
			rows: rows{heldOpen: gateway(single)}, held: website.Target{Address: single.Address, Dial: c.lab.Dial},
			confined: single, addresses: elsewhere, fault: unplug, repair: plug,
		},
		{rows: rows{powerCut: gateway(front)}, fault: c.cutPower, repair: plug},
		{rows: rows{plainReboot: gateway(front)}, fault: (*hosts.Host).Reboot},
		{rows: rows{kelpReboot: gateway(double)}, confined: double, fault: c.rebootWithKelp},
		{rows: rows{withoutAPI: gateway(front)}, prepare: c.breakQuorum, fault: unplug, repair: plugWithAPI},
	}...)
}

// measureOutages runs each event twice on one cluster. With an error, it returns the figures so far.
func (b *bench) measureOutages(ctx context.Context, settings string, events func(outageCluster) []event) (f *OutageFigures, err error) {
	defer func() { err = b.stopHosts(ctx, err) }()
	f = &OutageFigures{Leader: map[outageRow]website.Outage{}, Follower: map[outageRow]website.Outage{}}
	c, err := b.bootOutageCluster(ctx, settings)
	if err != nil {
		return f, err
	}
	for _, e := range events(c) {
		if err := c.measure(ctx, e, c.leader, f.Leader); err != nil {
			return f, err
		}
		if err := c.measure(ctx, e, c.follower, f.Follower); err != nil {
			return f, err
		}
	}
	return f, nil
}

// measure runs an event on the server that choose returns, and adds its rows to a column.
func (c outageCluster) measure(ctx context.Context, e event, choose func(context.Context) (*hosts.Host, error), column map[outageRow]website.Outage) (err error) {
	if err := hosts.Until(ctx, stepLimit, c.checkSettled); err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	victim, err := choose(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(c.confine(ctx, e.confined, victim), c.place(ctx, e.addresses, victim)); err != nil {
		return err
	}
	all := visitors{}
	for row, target := range e.rows {
		all[row] = target.Visit(ctx)
		defer all[row].Stop()
	}
	if err := errors.Join(e.prepare.run(ctx, victim), all.await(ctx, calmRequests/2)); err != nil {
		return fmt.Errorf("before the fault of %s: %w", victim.Name, err)
	}
	var held *website.HeldConnection
	if e.held.Address != "" {
		if held, err = e.held.Hold(ctx); err != nil {
			return err
		}
		defer held.Close()
	}
	began := time.Now()
	defer func() { err = errors.Join(err, e.repair.run(context.WithoutCancel(ctx), victim)) }()
	if err := e.fault.run(ctx, victim); err != nil {
		return fmt.Errorf("cause the fault of %s: %w", victim.Name, err)
	}
	caused := time.Now()
	var heldEnd <-chan time.Time
	if held != nil {
		heldEnd = held.Query()
	}
	if err := all.await(ctx, calmRequests); err != nil {
		return fmt.Errorf("after the fault of %s: %w", victim.Name, err)
	}
	for row, v := range all {
		log := v.Stop()
		seen := log.Since(began).Outage()
		switch row {
		case powerCut:
			seen = fromFirstPage(log.Since(caused)).Outage()
		case heldOpen:
			if seen, err = heldOutage(heldEnd, log.Since(began)); err != nil {
				return err
			}
		}
		// The loss of a server that did not serve the site would look good, and prove nothing.
		served := slices.ContainsFunc(log, func(r website.Request) bool { return r.Node == victim.Name })
		if served && seen.Seconds >= column[row].Seconds {
			column[row] = seen
		}
		fmt.Fprintf(os.Stderr, "%s %s: %s: %s\n", began.Format(time.TimeOnly), victim.Name, row, seen)
		if failed := log.Since(began).Failed(); len(failed) > 0 {
			fmt.Fprintf(os.Stderr, "  first failure after %.1f s: %v\n", failed[0].Sent.Sub(began).Seconds(), failed[0].Err)
		}
	}
	return nil
}

// step is something that happens to a host.
type step func(*hosts.Host, context.Context) error

// run runs a step, which can be nil.
func (s step) run(ctx context.Context, h *hosts.Host) error {
	if s == nil {
		return nil
	}
	return s(h, ctx)
}

type visitors map[outageRow]*website.Visitor

// await waits until each visitor has got n more pages in a row.
func (all visitors) await(ctx context.Context, n int) error {
	now := time.Now()
	return hosts.Until(ctx, 2*stepLimit, func(context.Context) error { // Kubernetes alone needs six minutes
		for row, v := range all {
			if err := v.Log().Since(now).CheckLast(n); err != nil {
				return fmt.Errorf("%s: %w", row, err)
			}
		}
		return nil
	})
}
