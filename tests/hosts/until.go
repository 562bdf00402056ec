package hosts

import (
	"context"
	"fmt"
	"testing"
	"time"
)

// pause returns how long to wait after an attempt that took this long, so that most of the CPU time
// is left for the processes under test.
func pause(took time.Duration) time.Duration {
	return min(max(3*took, 50*time.Millisecond), 3*time.Second)
}

// until calls try until it returns nil or ctx is done. The error contains the last one of try.
func until(ctx context.Context, try func(context.Context) error) error {
	return backOff(ctx, 0, try)
}

// backOff is like until, but pauses for at least a tenth of the time since the first attempt, up to
// longest.
func backOff(ctx context.Context, longest time.Duration, try func(context.Context) error) error {
	started := time.Now()
	var last error
	for {
		began := time.Now()
		err := try(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // an interrupted attempt hides the reason
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("after %s: %w; last error: %w", time.Since(started).Round(time.Millisecond), ctx.Err(), last)
		case <-time.After(max(pause(time.Since(began)), min(time.Since(started)/10, longest))):
		}
	}
}

// Until calls try until it returns nil, for at most limit.
func Until(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return until(ctx, try)
}

// busyFactor is how much longer conditions may take on a slow machine that runs other tests, too.
const busyFactor = 4

// Eventually calls try until it returns nil, and fails the test if that takes too long. Limit is
// for an idle machine. What describes the condition.
//
// Long waits cost less CPU time than with Until, and can end up to a second later.
func Eventually(t testing.TB, limit time.Duration, what string, try func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), busyFactor*limit)
	defer cancel()
	if err := backOff(ctx, time.Second, try); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
