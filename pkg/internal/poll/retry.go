package poll

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"
)

// Backoff gives the pauses after failures in a row: Min, and then twice the last one, up to Max.
// Without Max they stay at Min. The zero value goes from a second to half a minute.
type Backoff struct{ Min, Max time.Duration }

// Pauses returns a function that returns the next pause with each call.
func (b Backoff) Pauses() wait.DelayFunc {
	b = cmp.Or(b, Backoff{time.Second, 30 * time.Second})
	return wait.Backoff{Duration: b.Min, Factor: 2, Steps: math.MaxInt, Cap: max(b.Min, b.Max)}.DelayFunc()
}

type permanent struct{ error }

// Unwrap returns the cause.
func (p permanent) Unwrap() error { return p.error }

// Permanent marks an error that ends Retry or a Loop. They return it without the mark.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanent{err}
}

// Retry calls try until it returns nil or a Permanent error. It logs failures like a Loop with this
// warning. When ctx is done, it returns ctx.Err().
func Retry(ctx context.Context, warning string, backoff Backoff, try func(context.Context) error) error {
	failed := failures{warning: warning, backoff: backoff}
	for ctx.Err() == nil {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if final, ok := errors.AsType[permanent](err); ok {
			return final.error
		}
		if ctx.Err() == nil {
			Pause(ctx, failed.add(ctx, err))
		}
	}
	return ctx.Err()
}

// failures is a row of failed attempts.
type failures struct {
	warning string
	backoff Backoff
	next    wait.DelayFunc
	logged  string
}

// add logs an error unless it repeats the last one, and returns the pause before the next attempt.
func (f *failures) add(ctx context.Context, err error) time.Duration {
	if f.next == nil {
		f.next = f.backoff.Pauses()
	}
	pause := f.next()
	entry := log.G(ctx).WithError(err).WithField("retry", pause)
	if f.warning != "" && err.Error() != f.logged {
		entry.Warn(f.warning)
	} else {
		entry.Debug("attempt failed, retrying")
	}
	f.logged = err.Error()
	return pause
}

func (f *failures) reset() { f.next, f.logged = nil, "" }
