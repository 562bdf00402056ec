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

func TestCollectorAdaptsItsTarget(t *testing.T) {
	t.Parallel()
	var targets []int
	c := &collector{setTarget: func(percent int) { targets = append(targets, percent) }, live: func() uint64 { return smallHeap }, target: idleTarget}
	now := time.Now()
	collect := func(after time.Duration) {
		now = now.Add(after)
		c.collected(now)
	}
	idle := func(after time.Duration, want bool) {
		t.Helper()
		now = now.Add(after)
		if got := c.idle(now); got != want {
			t.Errorf("after %v: burst ended %v, want %v", targets, got, want)
		}
	}
	collect(time.Minute) // idle
	idle(time.Minute, false)
	for range 4 { // a burst
		collect(time.Second / 2)
		idle(time.Second/2, false)
	}
	idle(busyInterval, false)
	idle(busyInterval, true)
	idle(busyInterval, false)
	if want := []int{56, 100, 50, idleTarget}; !slices.Equal(targets, want) {
		t.Errorf("targets %v, want %v", targets, want)
	}
}

func TestCollectionsOfALargeHeapCountForLonger(t *testing.T) {
	t.Parallel()
	for live, want := range map[uint64]int{smallHeap: idleTarget, 10 * smallHeap: 2 * idleTarget} {
		now := time.Now()
		c := &collector{setTarget: func(int) {}, live: func() uint64 { return live }, target: idleTarget, last: now}
		c.collected(now.Add(3 * busyInterval))
		c.idle(now.Add(6 * busyInterval))
		if c.target != want {
			t.Errorf("with a heap of %d MB the target is %d, want %d", live>>20, c.target, want)
		}
	}
}
