package poll

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// Loop keeps something up to date. It makes a pass at the start, after changes, at an interval, and
// again after a failure. All fields are optional.
type Loop struct {
	// Every is the pause after a successful pass. With 0, the next pass needs a change.
	Every time.Duration
	// Changed announces changes. It is usually a wakeup.Signal.
	Changed <-chan struct{}
	// Settle is the time from the first of several changes to their pass. Further changes do not
	// postpone the pass, so it also runs while there are always new ones.
	Settle time.Duration
	// Backoff gives the pauses after failures. The default is Every, if that is set.
	Backoff Backoff
	// Warning is logged with each error that differs from the one before. Without it, errors are
	// expected, and only logged for debugging.
	Warning string
	// Report receives the result of each pass, for the status of a component.
	Report func(error)
}

// Run calls pass until ctx is done, and then returns nil. It returns a Permanent error at once.
func (l Loop) Run(ctx context.Context, pass func(context.Context) error) error {
	return l.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) { return 0, pass(ctx) })
}

// RunTimed is like Run for a pass that knows when the next one is due. Unless that pause is 0, it
// replaces Every, and limits the pause after a failure.
func (l Loop) RunTimed(ctx context.Context, pass func(context.Context) (time.Duration, error)) error {
	failed := failures{warning: l.Warning, backoff: cmp.Or(l.Backoff, Backoff{Min: l.Every})}
	for ctx.Err() == nil {
		due, err := pass(ctx)
		if ctx.Err() != nil {
			break
		}
		if final, ok := errors.AsType[permanent](err); ok {
			return final.error
		}
		if l.Report != nil {
			l.Report(err)
		}
		if err == nil {
			failed.reset()
			l.wait(ctx, cmp.Or(due, l.Every))
			continue
		}
		pause := failed.add(ctx, err)
		l.wait(ctx, min(pause, cmp.Or(due, pause)))
	}
	return nil
}

// wait returns when the next pass is due.
func (l Loop) wait(ctx context.Context, pause time.Duration) {
	var due <-chan time.Time
	if pause != 0 {
		due = time.After(pause)
	}
	select {
	case <-ctx.Done():
	case <-due:
	case <-l.Changed:
		Pause(ctx, l.Settle)
	}
	select {
	case <-l.Changed: // the next pass covers this change, too
	default:
	}
}
