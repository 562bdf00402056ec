package watch

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	"github.com/fsnotify/fsnotify"
)

const (
	// settleTime is how long files must be unchanged before they are read, as an editor may write in
	// two steps.
	settleTime = 100 * time.Millisecond
	// maxDelay limits the wait for settleTime if other files in the directory change all the time.
	maxDelay = time.Second
)

// Files calls read at the start and when one of the files may have changed, until ctx is done. The
// files need not exist. Files calls the function files again after each change. A value from
// changed, which may be nil, counts as a change.
func Files(ctx context.Context, files func() []string, changed <-chan struct{}, read func()) error {
	w, err := fsnotify.NewWatcher()
	if err != nil {
		return fmt.Errorf("watch files: %w", err)
	}
	defer w.Close()
	quiet := time.NewTimer(0) // read once at the start
	defer quiet.Stop()
	var latest time.Time // when to read at the latest, zero without a change
	wait := func() {
		if latest.IsZero() {
			latest = time.Now().Add(maxDelay)
		}
		quiet.Reset(min(settleTime, time.Until(latest)))
	}
	for {
		for _, file := range files() {
			if err := w.Add(nearestDir(file)); err != nil {
				return fmt.Errorf("watch %s: %w", file, err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-w.Events:
			wait()
		case err := <-w.Errors:
			log.G(ctx).WithError(err).Warn("missed file events, reading all files")
			wait()
		case <-changed:
			quiet.Reset(0)
		case <-quiet.C:
			latest = time.Time{}
			read()
		}
	}
}

// nearestDir returns the nearest directory above path that exists.
func nearestDir(path string) string {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); (err == nil && info.IsDir()) || dir == filepath.Dir(dir) {
			return dir
		}
	}
}
