package watch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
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
	var watched []string
	for {
		dirs, err := w.addNearest(files())
		if err != nil {
			return err
		}
		if !slices.Equal(dirs, watched) {
			w.Schedule() // a file may have changed after it was read, and before its directory was watched
		}
		watched = dirs
		switch due, ended := w.next(ctx, nil, changed); {
		case ended:
			return nil
		case due:
			read()
		}
	}
}

// addNearest watches the nearest directory above each file, and returns these directories.
func (w *Watcher) addNearest(files []string) (dirs []string, err error) {
	for _, file := range files {
		dir := nearestDir(file)
		switch err := w.Add(dir); {
		case errors.Is(err, fs.ErrNotExist): // it has just been removed
			w.Schedule()
		case err != nil:
			return nil, fmt.Errorf("watch %s: %w", file, err)
		default:
			dirs = append(dirs, dir)
		}
	}
	return dirs, nil
}

// nearestDir returns the nearest directory above path that exists.
func nearestDir(path string) string {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); (err == nil && info.IsDir()) || dir == filepath.Dir(dir) {
			return dir
		}
	}
}
