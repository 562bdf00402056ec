package watch

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func watching(t *testing.T, opts Options) (ctx context.Context, w *Watcher, dir string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	w, err := New(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.Close() })
	dir = t.TempDir()
	if err := w.Add(dir); err != nil {
		t.Fatal(err)
	}
	return ctx, w, dir
}

func TestIgnoredEventsAreNoChange(t *testing.T) {
	t.Parallel()
	ctx, w, dir := watching(t, Options{Ignore: func(path string, attributes bool) bool {
		return attributes || filepath.Base(path) == "record"
	}})
	for _, step := range []struct {
		name   string
		err    error
		change bool
	}{
		{"ignored name", os.Mkdir(filepath.Join(dir, "record"), 0o700), false},
		{"mode", os.Chmod(dir, 0o750), false},
		{"other name", os.Mkdir(filepath.Join(dir, "web"), 0o700), true},
	} {
		if _, ended := w.next(ctx, nil, nil); step.err != nil || ended || w.Pending() != step.change {
			t.Fatalf("%s: error %v, no event %t, change %t", step.name, step.err, ended, w.Pending())
		}
	}
	if !w.Wait(ctx, nil, nil) || w.Pending() {
		t.Error("the change was not returned exactly once")
	}
}

func TestChangeOutlastsTimeoutUntilTrigger(t *testing.T) {
	t.Parallel()
	ctx, w, _ := watching(t, Options{Settle: time.Hour, MaxDelay: time.Hour})
	w.Schedule()
	if w.Wait(ctx, time.After(0), nil) || !w.Pending() {
		t.Error("the timeout ended the delay of the change, or lost the change")
	}
	trigger := make(chan struct{}, 1)
	trigger <- struct{}{}
	if !w.Wait(ctx, nil, trigger) || w.Pending() {
		t.Error("the trigger did not make the change due")
	}
}
