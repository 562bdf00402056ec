package process

import (
	"context"
	"errors"
	"runtime"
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

// simulated is a collector with a clock, long after its start.
type simulated struct {
	collector
	now             usage
	changes, bursts int
}

func simulate(memory, live uint64) *simulated {
	s := &simulated{now: usage{at: time.Now(), live: live}}
	s.setTarget = func(int) { s.changes++ }
	s.begin(targets{memory: memory, started: s.now.at}, s.now)
	s.allocate(0, 2*startTime)
	s.changes, s.bursts = 0, 0
	return s
}

// allocate does what AdaptGC does while the process allocates so many bytes per second.
func (s *simulated) allocate(perSecond uint64, during time.Duration) {
	for range during / idleInterval {
		s.now.at = s.now.at.Add(idleInterval)
		s.now.allocated += perSecond * uint64(idleInterval.Seconds())
		s.adapt(func() usage { return s.now })
		if s.endBurst() {
			s.bursts++
		}
	}
}

func TestTargetFollowsAllocations(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		memory, live, perSecond uint64
		least, most             int
	}{
		"idle server":                    {16 << 30, 160 << 20, 1 << 20, 30, 30},
		"server with pods":               {16 << 30, 200 << 20, 6 << 20, 28, 36},
		"server with pods and 512 MB":    {512 << 20, 200 << 20, 6 << 20, 10, 10},
		"busy server":                    {16 << 30, 200 << 20, 100 << 20, 100, 100},
		"busy server with 512 MB":        {512 << 20, 200 << 20, 100 << 20, 20, 20},
		"idle agent":                     {16 << 30, 16 << 20, 1 << 10, 50, 50},
		"heap that outgrows its machine": {16 << 30, 2 << 30, 1 << 30, 50, 50},
	} {
		s := simulate(c.memory, c.live)
		s.allocate(c.perSecond, time.Minute)
		if s.target < c.least || s.target > c.most {
			t.Errorf("%s: the target is %d, want %d to %d", name, s.target, c.least, c.most)
		}
	}
}

func TestMemoryIsReturnedOnceAfterABurst(t *testing.T) {
	t.Parallel()
	s := simulate(16<<30, 160<<20)
	s.allocate(100<<20, time.Minute)
	if s.bursts != 0 {
		t.Error("memory was returned during the burst")
	}
	s.allocate(1<<20, time.Hour)
	if s.bursts != 1 || s.target != roomyIdle {
		t.Errorf("memory was returned %d times, and the target is %d", s.bursts, s.target)
	}
}

func TestMemoryIsReturnedAfterASmallBurst(t *testing.T) {
	t.Parallel()
	s := simulate(16<<30, 160<<20)
	s.allocate(6<<20, time.Minute)
	s.allocate(1<<20, time.Hour)
	if s.bursts != 1 {
		t.Errorf("memory was returned %d times", s.bursts)
	}
}

func TestLastingDataLimitsTheTargetForAWhile(t *testing.T) {
	t.Parallel()
	s := simulate(16<<30, 160<<20)
	s.expectLastingData(s.now.at)
	s.allocate(100<<20, idleInterval)
	during := s.target
	s.allocate(100<<20, time.Minute)
	if during != 30 || s.target != maxBusy {
		t.Errorf("the target was %d, and then %d", during, s.target)
	}
}

func TestPeriodicWorkKeepsTheTarget(t *testing.T) {
	t.Parallel()
	s := simulate(16<<30, 200<<20)
	work := func() {
		for range 20 {
			s.allocate(4<<20, idleInterval)
			s.allocate(8<<20, idleInterval)
		}
	}
	work()
	s.changes = 0
	work()
	if s.changes != 0 || s.bursts != 0 {
		t.Errorf("the target changed %d times, and memory was returned %d times", s.changes, s.bursts)
	}
}

func TestNothingIsSetBeforeTheFirstCollection(t *testing.T) {
	t.Parallel()
	c := collector{setTarget: func(percent int) { t.Errorf("the target was set to %d", percent) }}
	c.adapt(readUsage)
	if c.endBurst() {
		t.Error("a burst ended")
	}
}

func TestUsageCountsAllocations(t *testing.T) {
	t.Parallel()
	const size = 16 << 20
	before := readUsage()
	data := make([]byte, size)
	runtime.GC()
	if now := readUsage(); now.allocated < before.allocated+size || now.live < size {
		t.Errorf("the usage was %+v and is %+v", before, now)
	}
	runtime.KeepAlive(data)
}
