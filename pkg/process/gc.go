package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// rateWindow is the time over which allocations are counted. It spans the periodic work of a node.
	rateWindow = 20 * time.Second
	// idleInterval is the time between two checks whether the load has ended.
	idleInterval = 4 * time.Second
)

// usage is what the process has used until a time. It has no CPU times: Go's figures for collections
// include the time in which they wait for a core, and so depend on other programs.
type usage struct {
	at        time.Time
	allocated uint64 // since the start, in bytes
	live      uint64 // what a collection scans, and to which its target refers, in bytes
}

func readUsage() usage {
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(samples)
	return usage{at: time.Now(), allocated: samples[0].Value.Uint64(), live: samples[1].Value.Uint64() + samples[2].Value.Uint64()}
}

// collector adapts the target of the garbage collector to the rate of allocations.
type collector struct {
	setTarget func(percent int)

	mu      sync.Mutex
	targets targets
	target  int     // 0 before begin
	peak    int     // the highest target since the end of the last burst
	recent  []usage // spans rateWindow
}

// heap is the collector of this process.
var heap = collector{setTarget: func(percent int) { debug.SetGCPercent(percent) }}

// userTuned reports whether the user has set GOGC or GOMEMLIMIT.
func userTuned() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }

// DelayGC delays the first garbage collection until the process uses the given number of bytes. A
// start needs them anyway, and saves a dozen collections. Memory profiles are disabled unless
// profiling is true.
func DelayGC(first int64, profiling bool) {
	if !profiling {
		runtime.MemProfileRate = 0
	}
	if userTuned() {
		return
	}
	limits := targets{memory: memory.Total(os.DirFS("/")), started: time.Now()}
	debug.SetGCPercent(-1)
	unlimited := debug.SetMemoryLimit(first)
	afterCollection(func() {
		heap.begin(limits, readUsage())
		debug.SetMemoryLimit(unlimited)
		heap.follow()
	})
}

// AdaptGC adapts the target of the garbage collector to the load until ctx is done. After a burst it
// returns memory to the system.
func AdaptGC(ctx context.Context) error {
	for poll.Pause(ctx, idleInterval); ctx.Err() == nil; poll.Pause(ctx, idleInterval) {
		heap.adapt(readUsage)
		if heap.endBurst() {
			debug.FreeOSMemory()
		}
	}
	return nil
}

// ExpectLastingData keeps the heap dense for some seconds, at the cost of more collections.
func ExpectLastingData() {
	heap.expectLastingData(time.Now())
	heap.adapt(readUsage)
}

func (c *collector) expectLastingData(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.targets.growing = now.Add(growTime)
}

// begin sets the first target. A process that starts is busy.
func (c *collector) begin(limits targets, now usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.targets = limits
	c.recent = []usage{{at: limits.started}}
	c.set(limits.busy(now))
}

// follow adapts the target after each collection.
func (c *collector) follow() {
	afterCollection(func() {
		c.adapt(readUsage)
		c.follow()
	})
}

// adapt sets the target for the allocations within rateWindow.
func (c *collector) adapt(read func() usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.target == 0 {
		return
	}
	now := read()
	c.recent = append(c.recent, now)
	for now.at.Sub(c.recent[1].at) >= rateWindow {
		c.recent = c.recent[1:]
	}
	first := c.recent[0]
	perSecond := float64(now.allocated-first.allocated) / max(now.at.Sub(first.at), time.Second).Seconds()
	c.set(c.targets.next(c.target, now, perSecond))
}

// endBurst reports once that the target has halved, and again when it has reached the idle one. The
// tail of a burst would otherwise keep its pages.
func (c *collector) endBurst() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasHalved := 2*c.target <= c.peak
	hasSettled := c.target < c.peak && c.target == c.targets.idle()
	hasEnded := hasHalved || hasSettled
	if c.target == 0 || !hasEnded {
		return false
	}
	c.peak = c.target
	return true
}

// set changes the target. The caller must hold c.mu.
func (c *collector) set(target int) {
	c.peak = max(c.peak, target)
	if target != c.target {
		c.target = target
		c.setTarget(target)
	}
}

// afterCollection calls do once, after the next collection, which removes the unused value.
func afterCollection(do func()) {
	runtime.AddCleanup(new([64]byte), func(do func()) { do() }, do)
}
