package limits

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/watch"
)

// watchRoots calls moved at its start, and whenever a program moves a process to the root of a hierarchy,
// until ctx is done.
func watchRoots(ctx context.Context, hierarchies []hierarchy, moved func()) error {
	watcher, err := watch.New(watch.Options{})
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
		if !watcher.Wait(ctx, nil, nil) {
			return nil
		}
	}
}
