package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Targets of the garbage collector (GOGC): how much the heap may grow between two collections, in
// percent.
const (
	// idleTarget keeps an idle process small. Each percent more costs a megabyte.
	idleTarget = 28
	// busyTarget is Go's default. With idleTarget, garbage collection would take a quarter of the
	// CPU time of a start.
	busyTarget = 100
)

// The process is busy while collections are less than busyInterval apart, if its live heap has up to
// smallHeap bytes. Collecting a heap of that size takes about 0.15 s of CPU time.
const (
	busyInterval = 2 * time.Second
	smallHeap    = 100 << 20
)

// collector adapts the target of the garbage collector: it doubles the target while collections are
// frequent, and halves it while they are not. After a burst it returns memory to the system.
type collector struct {
	setTarget func(percent int)
	release   func()
	live      func() uint64 // size of the live heap, in bytes

	mu     sync.Mutex
	target int
	last   time.Time // of the last collection
}

// heap is the collector of this process.
var heap = collector{
	setTarget: func(percent int) { debug.SetGCPercent(percent) },
	release:   debug.FreeOSMemory, live: liveHeap, target: busyTarget,
}

func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// userTuned reports whether the user has set GOGC or GOMEMLIMIT.
func userTuned() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }

// DelayGC delays the first garbage collection until the process uses the given number of bytes. A
// start needs them anyway, and saves a dozen collections. Memory profiles are disabled unless
// debugging is true.
func DelayGC(first int64, debugging bool) {
	if !debugging {
		runtime.MemProfileRate = 0
	}
	if userTuned() {
		return
	}
	debug.SetGCPercent(-1)
	unlimited := debug.SetMemoryLimit(first)
	afterCollection(func() {
		debug.SetGCPercent(busyTarget)
		debug.SetMemoryLimit(unlimited)
		heap.follow()
	})
}

// AdaptGC adapts the target of the garbage collector to the load until ctx is done.
func AdaptGC(ctx context.Context) error {
	if userTuned() {
		<-ctx.Done()
		return nil
	}
	return heap.run(ctx)
}

// follow calls collected after each collection.
func (c *collector) follow() {
	c.collected(time.Now())
	afterCollection(c.follow)
}

// recent reports whether the last collection was so recent that the process is busy. The cost of a
// collection grows with the heap, so the interval does, too. The caller must hold c.mu.
func (c *collector) recent(now time.Time) bool {
	return now.Sub(c.last).Seconds() < busyInterval.Seconds()*max(float64(c.live())/smallHeap, 1)
}

// collected raises the target if the previous collection was recent.
func (c *collector) collected(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent(now) && c.target < busyTarget {
		c.target = min(2*c.target, busyTarget)
		c.setTarget(c.target)
	}
	c.last = now
}

// run lowers the target while the process is idle.
func (c *collector) run(ctx context.Context) error {
	for poll.Pause(ctx, 2*busyInterval); ctx.Err() == nil; poll.Pause(ctx, 2*busyInterval) {
		if c.idle(time.Now()) {
			c.release()
		}
	}
	return nil
}

// idle lowers the target unless the last collection was recent. It reports whether the target has
// become idleTarget.
func (c *collector) idle(now time.Time) (ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.target == idleTarget || c.recent(now) {
		return false
	}
	c.target = max(c.target/2, idleTarget)
	c.setTarget(c.target)
	return c.target == idleTarget
}

// afterCollection calls do once, after the next collection, which removes the unused value.
func afterCollection(do func()) {
	runtime.AddCleanup(new([64]byte), func(do func()) { do() }, do)
}
