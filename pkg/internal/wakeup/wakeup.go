// Package wakeup wakes loops that update something after changes.
package wakeup

import (
	"context"
	"time"
)

// Signal wakes the goroutine that receives from it. Several calls of Send before it receives wake it
// once.
type Signal chan struct{}

// New returns a Signal.
func New() Signal { return make(Signal, 1) }

// Send wakes the receiver. It does not block.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default: // it will wake up in any case
	}
}

// Loop calls update at the start, delay after the first of several signals, and after the time that
// update has returned, unless that is 0. Further signals do not postpone an update, so it also runs
// while there are always new ones. Loop returns when ctx is done.
func (s Signal) Loop(ctx context.Context, delay time.Duration, update func(context.Context) time.Duration) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	signalled := false // since the last update
	for {
		select {
		case <-ctx.Done():
			return
		case <-s:
			if !signalled {
				signalled = true
				timer.Reset(delay)
			}
		case <-timer.C:
			signalled = false
			if again := update(ctx); again > 0 {
				timer.Reset(again)
			}
		}
	}
}
