package runaway

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
)

// stop is the time from the decision until the writers have ended.
type stop struct {
	writers  []Writer
	resource resource
	floor    int64
	isKilled bool
	done     chan struct{}
}

// beginStop holds the writers of some volumes, and asks their containers to end.
func (g *Guard) beginStop(ctx context.Context, w *watch, culprits []volume, r resource) {
	t := w.trends[r]
	s := &stop{resource: r, floor: t.floor(), done: make(chan struct{})}
	for _, v := range culprits {
		writers := slices.Collect(maps.Values(v.writers))
		s.writers = append(s.writers, writers...)
		h := hold{Dir: v.dir, Claim: v.claim, Disk: w.dir, Resource: r, Resume: t.resumeAt(), Since: time.Now()}
		for _, writer := range writers {
			h.Workloads = append(h.Workloads, writer.workload)
		}
		g.changeHolds(func(hs holds) { hs.add(h) })
		log.G(ctx).WithField("name", v.claim).WithField("path", v.dir).Warn("stopping the containers of a volume that fills its disk")
	}
	w.stop = s
	g.tasks.Go(func() {
		defer g.changed.Send()
		defer close(s.done)
		g.signal(ctx, s.writers, true)
	})
}

// followStop ends the grace period if the room runs out.
func (g *Guard) followStop(ctx context.Context, w *watch) {
	s := w.stop
	select {
	case <-s.done:
		w.stop = nil
		for _, t := range w.trends {
			t.reset()
		}
	default:
		if !s.isKilled && w.trends[s.resource].reaches(s.floor) {
			s.isKilled = true
			g.tasks.Go(func() { g.signal(ctx, s.writers, false) })
		}
	}
}

// signal stops containers. If it fails, their volume goes on growing, and gets the blame again.
func (g *Guard) signal(ctx context.Context, writers []Writer, withGrace bool) {
	if err := g.node.Stop(ctx, writers, withGrace); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to stop the containers of a volume that fills its disk")
	}
}
