package poll

import (
	"context"
	"fmt"
	"time"
)

// Interval is the pause between the first attempts. It is short compared with a start of two
// seconds.
const Interval = 50 * time.Millisecond

// backOff returns the pause after a wait of this length, and extends the wait by at most a twentieth.
// On a slow machine, attempts at a fixed rate would take the CPU from the work that they wait for.
func backOff(waited time.Duration) time.Duration {
	return min(max(waited/20, Interval), 10*Interval)
}

// Until calls try with back-off until it returns nil. After limit, or when ctx is done, it returns
// an error that wraps the last one of try.
func Until(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Forever(ctx, try)
}

// Closely is Until without back-off, for a cheap attempt on which an outage depends.
func Closely(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return repeat(ctx, func(time.Duration) time.Duration { return Interval }, try)
}

// Forever is Until without a limit.
func Forever(ctx context.Context, try func(context.Context) error) error {
	return repeat(ctx, backOff, try)
}

func repeat(ctx context.Context, pause func(waited time.Duration) time.Duration, try func(context.Context) error) error {
	started := time.Now()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("after %s: %w; last error: %w", time.Since(started).Round(time.Millisecond), ctx.Err(), err)
		case <-time.After(pause(time.Since(started))):
		}
	}
}

// Pause returns after d, or when ctx is done.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
