package runaway

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// surveyEvery is the time between looks at which volumes have pods, and on which disks they are.
const surveyEvery = 30 * time.Second

// Node is what a Guard needs of its machine.
type Node struct {
	Name  string
	Paths config.Paths
	// Stop returns when the containers of writers have ended, with the pods that had any. It kills their tasks. Without
	// grace, it kills all, also during another call.
	Stop func(ctx context.Context, writers []Writer, withGrace bool) (stopped []types.UID, _ error)
	// Warn records an event of a pod.
	Warn func(ctx context.Context, pod corev1.ObjectReference, message string)
}

// Guard stops and holds the pods that would fill a disk of a node. AdmitWriter is safe for concurrent use.
type Guard struct {
	node    Node
	changed wakeup.Signal

	mu      sync.Mutex
	volumes map[string]*volume // by their directories
	holds   holds
	counted []counted // that the loop has yet to take

	// The other fields are only used by Run.
	tasks     sync.WaitGroup
	watches   map[string]*watch // by their directories
	diskOf    map[string]string // the directory of the watch of each volume, or "" if it has none
	surveyed  time.Time
	isUnsaved bool // the holds have changed
	published []disk.Pressure
	told      map[types.UID]bool // the pods that have an event about their hold
}

// New returns a Guard that is not running yet.
func New(node Node) *Guard {
	return &Guard{node: node, changed: wakeup.New(), volumes: map[string]*volume{}, holds: newHolds()}
}

// Run guards the disks until ctx is done. It does not wake up on a node without volumes.
func (g *Guard) Run(ctx context.Context) error {
	defer g.tasks.Wait()
	g.watches = map[string]*watch{}
	g.surveyed = time.Time{}
	if err := errors.Join(g.loadHolds(), disk.SetPressures(g.node.Paths.RunDir, nil)); err != nil {
		log.G(ctx).WithError(err).Warn("failed to read which volumes have filled their disks")
	}
	g.published = nil
	return poll.Loop{Changed: g.changed, Warning: "failed to guard the disks of volumes"}.RunTimed(ctx, g.pass)
}

// pass returns the time until the next one, or 0 if there is nothing to watch.
func (g *Guard) pass(ctx context.Context) (time.Duration, error) {
	volumes := g.currentVolumes()
	hasNew := slices.ContainsFunc(volumes, func(v volume) bool {
		_, isKnown := g.diskOf[v.dir]
		return !isKnown
	})
	if hasNew || time.Since(g.surveyed) >= surveyEvery {
		g.survey(ctx)
		volumes = g.currentVolumes()
	}
	g.takeCounts()
	var pause time.Duration
	if len(volumes) > 0 || len(g.watches) > 0 {
		pause = surveyEvery
	}
	for _, w := range g.watches {
		here := slices.DeleteFunc(slices.Clone(volumes), func(v volume) bool { return g.diskOf[v.dir] != w.dir })
		g.guardDisk(ctx, w, here)
		pause = min(pause, w.pause())
	}
	g.report(ctx, volumes)
	return pause, errors.Join(g.saveHolds(), g.publish())
}

func (g *Guard) guardDisk(ctx context.Context, w *watch, volumes []volume) {
	l, err := read(ctx, w.dir, w.gauge)
	if err != nil {
		return // the component disks reports it
	}
	w.observe(l, time.Now())
	if w.stop == nil {
		g.release(ctx, w)
		if culprits, r := w.judge(volumes); len(culprits) > 0 {
			g.beginStop(ctx, w, culprits, r)
		}
	}
	if w.stop != nil {
		g.followStop(ctx, w)
		return
	}
	w.startCounts(ctx, w.outdated(volumes, g.currentHolds()), &g.tasks, g.deliver)
}

func (g *Guard) deliver(c counted) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.counted = append(g.counted, c)
	g.changed.Send()
}

func (g *Guard) takeCounts() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.counted {
		c.watch.addCount(c, time.Now())
		h, isHeld := g.holds.current[c.dir]
		if isHeld && c.err == nil {
			g.holds.current[c.dir] = h.count(c.of(h.Resource))
			g.isUnsaved = true
		}
	}
	g.counted = nil
}

// survey gives a watch to each disk that has volumes with pods, or holds.
func (g *Guard) survey(ctx context.Context) {
	g.surveyed = time.Now()
	g.forgetEnded()
	g.diskOf = map[string]string{}
	needed := map[string][]string{} // the volumes on each disk
	for _, h := range g.currentHolds() {
		needed[h.Disk] = append(needed[h.Disk], h.Dir)
	}
	for _, v := range g.currentVolumes() {
		dir := g.locate(ctx, v.dir)
		g.diskOf[v.dir] = dir
		needed[dir] = append(needed[dir], v.dir)
	}
	delete(needed, "")
	maps.DeleteFunc(g.watches, func(dir string, _ *watch) bool {
		_, isNeeded := needed[dir]
		return !isNeeded
	})
	for dir, volumes := range needed {
		if g.watches[dir] == nil {
			g.watches[dir] = newWatch(dir)
		}
		g.watches[dir].keepOnly(volumes)
		g.watches[dir].gauge = briefly(ctx, dir, "open gauge of", func() disks.Gauge { return disks.GaugeOf(dir) })
	}
}

// locate returns the directory of kelp on the disk of a volume. It returns "" for a static volume on a disk of its own.
func (g *Guard) locate(ctx context.Context, volume string) string {
	p := g.node.Paths
	return briefly(ctx, volume, "find disk of", func() string {
		for _, dir := range append([]string{p.DataDir, p.KubeletRoot}, nodepaths.AllStorage(p.LocalStorage)...) {
			if disk.SharesSpace(volume, dir) {
				return dir
			}
		}
		return ""
	})
}

// briefly returns the result of a call, or the zero value if the disk of a directory hangs. Other disks wait meanwhile.
func briefly[T any](ctx context.Context, dir, operation string, call func() T) T {
	value, _ := disk.Ask(ctx, disk.Request{Dir: dir, Operation: operation, Limit: 2 * time.Second}, func() (T, error) { return call(), nil })
	return value
}
