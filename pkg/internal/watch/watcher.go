package watch

import (
	"context"
	"time"

	"github.com/containerd/log"
	"github.com/fsnotify/fsnotify"
)

// Options say when a change is due.
type Options struct {
	// Settle is how long the directories must be unchanged.
	Settle time.Duration
	// MaxDelay limits the wait for Settle in a directory that changes all the time.
	MaxDelay time.Duration
	// Ignore, which may be nil, reports whether an event is no change. The event may be only about
	// the attributes of the file, such as its mode.
	Ignore func(path string, attributes bool) bool
}

// Watcher combines the events of directories into changes. Lost events count as a change. Only one
// goroutine may call its methods.
type Watcher struct {
	opts   Options
	events *fsnotify.Watcher
	due    *time.Timer
	latest time.Time // when the change is due at the latest, zero without one
}

// New returns a Watcher without directories.
func New(opts Options) (*Watcher, error) {
	events, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	w := &Watcher{opts: opts, events: events, due: time.NewTimer(0)}
	w.due.Stop()
	return w, nil
}

// Add watches a directory without its subdirectories. Call it again if the directory may have been
// replaced.
func (w *Watcher) Add(dir string) error { return w.events.Add(dir) }

// Close ends all watches.
func (w *Watcher) Close() error { return w.events.Close() }

// Schedule has the effect of an event.
func (w *Watcher) Schedule() {
	if !w.Pending() {
		w.latest = time.Now().Add(w.opts.MaxDelay)
	}
	w.due.Reset(min(w.opts.Settle, time.Until(w.latest)))
}

// Pending reports whether there is a change that Wait has not returned yet.
func (w *Watcher) Pending() bool { return !w.latest.IsZero() }

// Wait returns true when a change is due, and false after a value from timeout or when ctx is done.
// A value from trigger is a change that is due at once. Both channels may be nil.
func (w *Watcher) Wait(ctx context.Context, timeout <-chan time.Time, trigger <-chan struct{}) bool {
	for {
		if due, ended := w.next(ctx, timeout, trigger); due || ended {
			return due
		}
	}
}

// next is Wait, but also returns after each event.
func (w *Watcher) next(ctx context.Context, timeout <-chan time.Time, trigger <-chan struct{}) (due, ended bool) {
	select {
	case <-ctx.Done():
		return false, true
	case <-timeout:
		return false, true
	case <-w.due.C:
		w.latest = time.Time{}
		return true, false
	case <-trigger:
		w.dueNow()
	case e := <-w.events.Events:
		if w.opts.Ignore == nil || !w.opts.Ignore(e.Name, e.Op == fsnotify.Chmod) {
			w.Schedule()
		}
	case err := <-w.events.Errors:
		log.G(ctx).WithError(err).Warn("missed file events, reading all files")
		w.Schedule()
	}
	return false, false
}

func (w *Watcher) dueNow() {
	w.latest = time.Now()
	w.Schedule()
}
