package process

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestAfterCollectionCallsOnce(t *testing.T) {
	t.Parallel()
	var times atomic.Int32
	afterCollection(func() { times.Add(1) })
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		runtime.GC()
		if times.Load() == 0 {
			return errors.New("not called")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	if times.Load() != 1 {
		t.Errorf("called %d times", times.Load())
	}
}

// simulated is a collector with a clock, on a large machine and long after its start.
type simulated struct {
	collector
	now     usage
	history []int
}

func simulate() *simulated {
	s := &simulated{now: usage{at: time.Now(), live: 100 << 20}}
	s.setTarget = func(percent int) { s.history = append(s.history, percent) }
	s.targets, s.target, s.last = targets{memory: 16 << 30}, maxIdle, s.now
	return s
}

// collect ends a collection after a time, in which the process has used cpu.
func (s *simulated) collect(after, cpu, collecting time.Duration) {
	s.now.at, s.now.cpu, s.now.collecting = s.now.at.Add(after), s.now.cpu+cpu, s.now.collecting+collecting
	s.collected(s.now)
}

func TestCollectorAdaptsItsTarget(t *testing.T) {
	t.Parallel()
	const cost = 150 * time.Millisecond
	s := simulate()
	idle := func(after time.Duration, want bool) {
		t.Helper()
		s.now.at = s.now.at.Add(after)
		if got := s.idle(s.now.at); got != want {
			t.Errorf("after %v: burst ended %v, want %v", s.history, got, want)
		}
	}
	s.collect(time.Minute, time.Second, cost)
	for range 4 { // a burst
		s.collect(time.Second/2, time.Second, cost)
		idle(time.Second/2, false)
	}
	idle(idleInterval, false)
	idle(idleInterval, false)
	idle(idleInterval, true)
	idle(idleInterval, false)
	if want := []int{30, 60, 100, 50, 25, 15}; !slices.Equal(s.history, want) {
		t.Errorf("targets %v, want %v", s.history, want)
	}
}

func TestLoadIsJudgedByCPUTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after, cpu, collecting time.Duration
		want                   int
	}{
		"frequent collections of a small heap":       {time.Second, time.Second, 20 * time.Millisecond, maxIdle},
		"rare collections on a slow machine":         {10 * time.Second, 10 * time.Second, 2 * time.Second, 2 * maxIdle},
		"collections that wait for a core of others": {10 * time.Second, 300 * time.Millisecond, 2 * time.Second, maxIdle},
	} {
		s := simulate()
		if s.collect(c.after, c.cpu, c.collecting); s.target != c.want {
			t.Errorf("%s: the target is %d, want %d", name, s.target, c.want)
		}
	}
}

func TestTargetFallsWhenTheHeapOutgrowsTheMachine(t *testing.T) {
	t.Parallel()
	s := simulate()
	s.target, s.now.live = maxBusy, 2<<30
	if s.collect(time.Second, time.Second, time.Second); s.target != 50 {
		t.Errorf("the target is %d, want 50", s.target)
	}
}

func TestNothingIsLoweredBeforeTheFirstCollection(t *testing.T) {
	t.Parallel()
	c := collector{setTarget: func(percent int) { t.Errorf("the target was set to %d", percent) }}
	if c.idle(time.Now()) {
		t.Error("a burst ended")
	}
}

func TestUsageGrowsWithACollection(t *testing.T) {
	t.Parallel()
	before := readUsage()
	runtime.GC()
	if now := readUsage(); now.collecting <= before.collecting || now.cpu == 0 || now.live == 0 {
		t.Errorf("the usage was %+v and is %+v", before, now)
	}
}
