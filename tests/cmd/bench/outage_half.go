package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/faults"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// placement says where the floating addresses are during an event.
type placement int

const (
	anywhere placement = iota
	onVictim
	elsewhere
)

func rowOf(f faults.Fault) outageRow { return outageRow("a node " + f.Name) }

// halfBrokenEvents returns each fault of a machine that half works, with both placements.
func (c outageCluster) halfBrokenEvents(site website.Target) (list []event) {
	for _, f := range faults.All {
		on := func(s faults.Step) step {
			return func(h *hosts.Host, ctx context.Context) error { return s(ctx, h, c.except(h)[0]) }
		}
		for _, addresses := range []placement{onVictim, elsewhere} {
			list = append(list, event{rows: map[outageRow]website.Target{rowOf(f): site}, addresses: addresses, fault: on(f.Cause), repair: on(f.Repair)})
		}
	}
	return list
}

// place moves all floating addresses. They stay when the other nodes are candidates again.
func (c outageCluster) place(ctx context.Context, where placement, victim *hosts.Host) error {
	if where == anywhere {
		return nil
	}
	holder := victim
	if where == elsewhere {
		holder = c.except(victim)[0]
	}
	const label = "node.kubernetes.io/exclude-from-external-load-balancers"
	others := c.except(holder)
	if _, err := holder.Kubectl(ctx, "label", "node", others[0].Name, others[1].Name, label+"=true"); err != nil {
		return err
	}
	held := hosts.Until(ctx, stepLimit, func(ctx context.Context) error {
		_, err := holder.Shell(ctx, "for a in "+floatingSite+" "+front.Address+" "+single.Address+"; do ip -o address show to $a | grep .; done")
		return err
	})
	_, err := holder.Kubectl(ctx, "label", "node", others[0].Name, others[1].Name, label+"-")
	return errors.Join(held, err)
}

// cutPower restarts all servers but one, which stays away.
func (c outageCluster) cutPower(h *hosts.Host, ctx context.Context) error {
	if err := c.lab.Disconnect(ctx, h); err != nil {
		return err
	}
	var booting errgroup.Group
	for _, other := range c.except(h) {
		booting.Go(func() error { return other.PowerCycle(ctx) })
	}
	return booting.Wait()
}

// fromFirstPage returns the requests from the first that has got its page.
func fromFirstPage(log website.Log) website.Log {
	return log[max(slices.IndexFunc(log, func(r website.Request) bool { return r.Err == nil }), 0):]
}

// heldOutage returns for how long a connection has hung after the replacement had served its first page.
func heldOutage(end <-chan time.Time, sinceFault website.Log) (website.Outage, error) {
	failed := sinceFault.Failed()
	if len(failed) == 0 {
		return website.Outage{}, errors.New("the site has not failed")
	}
	select {
	case ended := <-end:
		return website.Outage{Requests: 1, Failed: 1, Seconds: max(ended.Sub(failed[len(failed)-1].Sent).Seconds(), 0.1)}, nil
	case <-time.After(stepLimit):
		return website.Outage{}, fmt.Errorf("the connection still hangs after %s", stepLimit)
	}
}
