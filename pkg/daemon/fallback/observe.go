package fallback

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

const (
	// readyLimit is how long a component may stay without readiness, apart from the time that it waits.
	readyLimit = 5 * time.Minute
	// waitStep is how often the Keeper looks at what a starting component waits for.
	waitStep = 5 * time.Second
	// settleTime is how long a component must keep running after it has become ready. The kubelet passes
	// its probe with the status that its predecessor wrote, and can still reject its configuration.
	settleTime = 10 * time.Second
)

// Observe returns the components with functions that tell the Keeper about their starts. The supervisor
// calls these functions only after the waits of a component, and only on the leader if it runs only
// there. So a component that has not run never counts as working.
func (k *Keeper) Observe(components []supervisor.Component, process Process) []supervisor.Component {
	k.process = process
	observed := slices.Clone(components)
	for i, c := range observed {
		if c.Name == names.ConfigReload {
			observed[i].Run = func(ctx context.Context) error { return during(ctx, k.follow, c.Run) }
		}
		p := k.part(c.Name)
		if p == nil || c.Ready == nil {
			continue
		}
		p.leaderOnly = c.LeaderOnly
		observed[i].Run = func(ctx context.Context) error { return k.run(ctx, p, c) }
		observed[i].Ready = func(ctx context.Context) error {
			err := c.Ready(ctx)
			if err != nil {
				p.probeError.Store(new(err.Error()))
				return err
			}
			p.readyNow.Send()
			return nil
		}
	}
	return observed
}

// part returns the part of a component, or nil.
func (k *Keeper) part(name string) *part {
	for _, p := range k.parts {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// during calls run, and calls beside until run returns. It returns a panic of run as an error.
func during(ctx context.Context, beside func(context.Context), run func(context.Context) error) (err error) {
	inner, stop := context.WithCancel(ctx)
	var done sync.WaitGroup
	defer done.Wait()
	defer stop()
	done.Go(func() { beside(inner) })
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	return run(ctx)
}

// run runs a component once, and records the result of its start.
func (k *Keeper) run(ctx context.Context, p *part, c supervisor.Component) error {
	k.begin(ctx, p)
	err := during(ctx, func(ctx context.Context) { k.awaitReadiness(ctx, p) }, c.Run)
	switch {
	case ctx.Err() != nil:
		k.stopped(ctx, p)
	case err == nil:
		k.failed(ctx, p, errors.New("exited unexpectedly"), c.Essential)
	default:
		k.failed(ctx, p, err, c.Essential || supervisor.NeedsRestart(err))
	}
	return err
}

// awaitReadiness records that a component works, or that it has not become ready in time.
func (k *Keeper) awaitReadiness(ctx context.Context, p *part) {
	for waited := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-p.readyNow:
			k.becameReady(p)
			poll.Pause(ctx, settleTime)
			if ctx.Err() == nil {
				k.worked(ctx, p)
			}
			return
		case <-time.After(waitStep):
		}
		if waited >= readyLimit || isWaiting(p.Name, k.process.Snapshot()) {
			continue
		}
		waited += waitStep
		if waited >= readyLimit {
			k.timedOut(ctx, p)
		}
	}
}
