package process

import (
	"math"
	"testing"
	"time"
)

func TestTargetsFollowTheMachine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		memory, live uint64
		running      time.Duration
		idle, busy   int
	}{
		"512 MB":              {512 << 20, 128 << 20, time.Hour, 10, 25},
		"512 MB, agent":       {512 << 20, 20 << 20, time.Hour, 10, 100},
		"512 MB, full":        {512 << 20, 400 << 20, time.Hour, 10, 20},
		"768 MB":              {768 << 20, 128 << 20, time.Hour, 12, 37},
		"1 GiB":               {1 << 30, 128 << 20, time.Hour, 15, 50},
		"2 GB":                {1900 << 20, 128 << 20, time.Hour, 30, 92},
		"16 GiB":              {16 << 30, 128 << 20, time.Hour, 30, 100},
		"16 GiB, starting":    {16 << 30, 128 << 20, time.Second, 30, 50},
		"unknown, empty heap": {math.MaxUint64, 0, time.Hour, 30, 100},
	} {
		limits := targets{memory: c.memory, started: time.Now()}
		if idle, busy := limits.idle(), limits.busy(usage{at: limits.started.Add(c.running), live: c.live}); idle != c.idle || busy != c.busy {
			t.Errorf("%s: the targets are %d and %d, want %d and %d", name, idle, busy, c.idle, c.busy)
		}
	}
}
