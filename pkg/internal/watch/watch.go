package watch

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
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
	w, err := New(Options{Settle: settleTime, MaxDelay: maxDelay})
	if err != nil {
		return fmt.Errorf("watch files: %w", err)
	}
	defer w.Close()
	w.dueNow() // read once at the start
	for {
		for _, file := range files() {
			if err := w.Add(nearestDir(file)); err != nil {
				return fmt.Errorf("watch %s: %w", file, err)
			}
		}
		switch due, ended := w.next(ctx, nil, changed); {
		case ended:
			return nil
		case due:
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
