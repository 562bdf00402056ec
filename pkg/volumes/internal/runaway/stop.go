package runaway

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/types"
)

// stop is the time from the decision until the writers have ended.
type stop struct {
	writers  []Writer
	resource resource
	floor    int64
	isKilled bool
	culprits []culprit

	// results gets the pods that each of the two calls has stopped. Either of them can be the first to find a container.
	results chan []types.UID
	pending int
	stopped []types.UID
}

// culprit is a volume in a stop.
type culprit struct {
	volume
	earlier hold // its zero value if there was none
}

// beginStop holds all writers of some volumes, and asks their containers to end.
func (g *Guard) beginStop(ctx context.Context, w *watch, volumes []volume, r resource) {
	t := w.trends[r]
	s := &stop{resource: r, floor: t.floor(), results: make(chan []types.UID, 2)}
	for _, v := range volumes {
		writers := slices.Collect(maps.Values(v.writers))
		s.writers = append(s.writers, writers...)
		h := hold{Dir: v.dir, Claim: v.claim, Workloads: workloadsOf(writers), Disk: w.dir, Resource: r, Regain: t.regain(), Since: time.Now()}
		h.Room = t.level.Room()
		g.changeHolds(func(hs holds) {
			s.culprits = append(s.culprits, culprit{v, hs.of(v.dir)})
			hs.add(h)
		})
		log.G(ctx).WithField("name", v.claim).WithField("path", v.dir).Warn("stopping the containers of a volume that fills its disk")
	}
	w.stop = s
	g.signal(ctx, s, true)
}

// followStop ends the grace period if the room runs out.
func (g *Guard) followStop(ctx context.Context, w *watch) {
	s := w.stop
	for len(s.results) > 0 {
		s.stopped = append(s.stopped, <-s.results...)
		s.pending--
	}
	switch {
	case s.pending == 0:
		g.endStop(w)
	case !s.isKilled && w.trends[s.resource].reaches(s.floor):
		s.isKilled = true
		g.signal(ctx, s, false)
	}
}

// endStop lets the workloads go that were not running. A finished pod or the last run of a CronJob has not filled the
// disk, and its successor may be the one that deletes old files.
func (g *Guard) endStop(w *watch) {
	s := w.stop
	for _, c := range s.culprits {
		writers := slices.DeleteFunc(slices.Collect(maps.Values(c.writers)), func(w Writer) bool { return !slices.Contains(s.stopped, w.Pod.UID) })
		g.changeHolds(func(hs holds) {
			h := hs.of(c.dir)
			h.Workloads = union(c.earlier.Workloads, workloadsOf(writers))
			h.Room = min(h.Room, w.trends[h.Resource].level.Room())
			hs.current[c.dir] = h
			if len(h.Workloads) == 0 {
				delete(hs.current, c.dir)
			}
		})
	}
	w.stop = nil
	for _, t := range w.trends {
		t.reset()
	}
}

// signal stops containers in the background. If that fails, their volume goes on growing, and gets the blame again.
func (g *Guard) signal(ctx context.Context, s *stop, withGrace bool) {
	s.pending++
	g.tasks.Go(func() {
		stopped, err := g.node.Stop(ctx, s.writers, withGrace)
		if err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).Warn("failed to stop the containers of a volume that fills its disk")
		}
		s.results <- stopped
		g.changed.Send()
	})
}

func workloadsOf(writers []Writer) (names []string) {
	for _, w := range writers {
		names = append(names, w.workload)
	}
	return union(names, nil)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
