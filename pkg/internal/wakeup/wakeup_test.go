package wakeup

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestLoopBatchesSignals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began, s := time.Now(), New()
		var calls []time.Duration
		s.Loop(ctx, time.Second, func(context.Context) time.Duration {
			calls = append(calls, time.Since(began))
			if len(calls) == 1 {
				return time.Minute
			}
			if len(calls) == 2 {
				s.Send()
				s.Send()
			}
			return 0
		})
		if want := []time.Duration{0, time.Minute, time.Minute + time.Second}; !slices.Equal(calls, want) {
			t.Errorf("updated after %v, want %v", calls, want)
		}
	})
}

func TestLoopUpdatesDuringConstantSignals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second+time.Millisecond)
		defer cancel()
		s, calls := New(), 0
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for ; ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
				s.Send()
			}
		})
		s.Loop(ctx, time.Second, func(context.Context) time.Duration {
			calls++
			return 0
		})
		if calls < 9 || calls > 11 {
			t.Errorf("%d updates in 10 s, want one per second", calls)
		}
	})
}
