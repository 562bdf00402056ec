package limits

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/fsnotify/fsnotify"
)

// watchRoots calls moved at its start, and whenever a program moves a process to the root of a hierarchy,
// until ctx is done.
func watchRoots(ctx context.Context, hierarchies []hierarchy, moved func()) error {
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		return err
	}
	defer watcher.Close()
	for _, h := range hierarchies {
		if err := watcher.Add(filepath.Join(h.dir, procsFile)); err != nil {
			return fmt.Errorf("watch %s: %w", h.dir, err)
		}
	}
	for {
		moved()
		select {
		case <-ctx.Done():
			return nil
		case <-watcher.Events:
		case <-watcher.Errors: // Events were lost.
		}
	}
}
