package process

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// busyShare is the share of a core above which garbage collection counts as busy.
const busyShare = 0.075

// idleInterval is the time between two checks whether the load has ended.
const idleInterval = 4 * time.Second

// usage is what the process has used until a time.
type usage struct {
	at  time.Time
	cpu time.Duration // of the process, as the kernel counts it
	// collecting is Go's estimate of the CPU time of all collections. It includes the time in which
	// their threads waited for a core.
	collecting time.Duration
	live       uint64 // what a collection scans, and to which its target refers, in bytes
}

func readUsage() usage {
	samples := []metrics.Sample{{Name: "/cpu/classes/gc/total:cpu-seconds"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}}
	metrics.Read(samples)
	var own syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &own) // fails only for invalid arguments
	return usage{
		at: time.Now(), cpu: time.Duration(own.Utime.Nano() + own.Stime.Nano()),
		collecting: time.Duration(samples[0].Value.Float64() * float64(time.Second)), live: samples[1].Value.Uint64() + samples[2].Value.Uint64(),
	}
}

// collector adapts the target of the garbage collector: it doubles the target while collections take
// much CPU time, and halves it while they do not. After a burst it returns memory to the system.
type collector struct {
	setTarget func(percent int)

	mu      sync.Mutex
	targets targets
	target  int
	last    usage         // at the last collection
	cost    time.Duration // its CPU time
}

// heap is the collector of this process.
var heap = collector{setTarget: func(percent int) { debug.SetGCPercent(percent) }}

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
	limits := targets{memory: memory.Total(os.DirFS("/")), started: time.Now()}
	debug.SetGCPercent(-1)
	unlimited := debug.SetMemoryLimit(first)
	afterCollection(func() {
		heap.begin(limits, readUsage())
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
	for poll.Pause(ctx, idleInterval); ctx.Err() == nil; poll.Pause(ctx, idleInterval) {
		if heap.idle(time.Now()) {
			debug.FreeOSMemory()
		}
	}
	return nil
}

// begin sets the first target. A process that starts is busy.
func (c *collector) begin(limits targets, now usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.targets, c.last = limits, now
	c.set(limits.busy(now))
}

// follow calls collected after each collection.
func (c *collector) follow() {
	afterCollection(func() {
		c.collected(readUsage())
		c.follow()
	})
}

// collected raises the target if collections are busy, and keeps it within what the machine allows.
func (c *collector) collected(now usage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cost = min(now.collecting-c.last.collecting, now.cpu-c.last.cpu)
	target := c.target
	if c.busy(now.at) {
		target *= 2
	}
	c.set(min(target, c.targets.busy(now)))
	c.last = now
}

// idle lowers the target unless collections are busy. It reports whether that has ended a burst.
func (c *collector) idle(now time.Time) (ended bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.target <= c.targets.idle() || c.busy(now) { // the target is 0 before begin
		return false
	}
	c.set(max(c.target/2, c.targets.idle()))
	return c.target == c.targets.idle()
}

// busy reports whether a collection takes more than busyShare of the time since the last one. The
// caller must hold c.mu.
func (c *collector) busy(now time.Time) bool {
	return c.cost.Seconds() > busyShare*now.Sub(c.last.at).Seconds()
}

// set changes the target. The caller must hold c.mu.
func (c *collector) set(target int) {
	if target != c.target {
		c.target = target
		c.setTarget(target)
	}
}

// afterCollection calls do once, after the next collection, which removes the unused value.
func afterCollection(do func()) {
	runtime.AddCleanup(new([64]byte), func(do func()) { do() }, do)
}
