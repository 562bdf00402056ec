package restic

import (
	"math"
	"slices"
	"strings"
	"testing"
)

func TestResticGetsFewerThreadsWithLessMemory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		memory  uint64
		threads string
		slowed  bool
	}{{460 << 20, "1", true}, {950 << 20, "1", true}, {1900 << 20, "3", false}, {64 << 30, "8", false}, {math.MaxUint64, "8", false}} {
		l := limitsFor(c.memory, 8, false)
		if !slices.Contains(l.env, "GOMAXPROCS="+c.threads) || (len(l.flags) > 0) != c.slowed {
			t.Errorf("with %d MiB and 8 processors, the limits are %+v", c.memory>>20, l)
		}
	}
}

func TestResticHasASoftLimitOnlyInTheBackgroundOfASmallMachine(t *testing.T) {
	t.Parallel()
	if l := limitsFor(512<<20, 8, false); !slices.Contains(l.env, "GOMEMLIMIT=33554432") {
		t.Errorf("with 512 MiB, the limits are %+v", l)
	}
	isSoftLimit := func(variable string) bool { return strings.HasPrefix(variable, "GOMEMLIMIT=") }
	if l := limitsFor(512<<20, 8, true); slices.ContainsFunc(l.env, isSoftLimit) {
		t.Errorf("while an application waits, the limits are %+v", l)
	}
	for _, memory := range []uint64{1 << 30, math.MaxUint64} {
		if l := limitsFor(memory, 8, false); slices.ContainsFunc(l.env, isSoftLimit) {
			t.Errorf("with %d MiB, the limits are %+v", memory>>20, l)
		}
	}
}
