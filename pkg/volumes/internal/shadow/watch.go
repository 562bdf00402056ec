package shadow

import (
	"context"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// Watch is the state of a volume before the first pass.
type Watch struct {
	top    *os.File
	before stamps
}

// Start records the state of the volume with an open directory, which the caller closes at the end.
func Start(ctx context.Context, top *os.File) (*Watch, error) {
	w, mapped := &Watch{top: top}, mappedFiles()
	err := walker{enter: func(e *entry) error {
		if mapped.has(e) && !e.revealWrites(ctx) {
			return nil // without a stamp, it counts as changed
		}
		w.before = append(w.before, e.stamp())
		return nil
	}}.walk(ctx, top)
	slices.Sort(w.before)
	return w, err
}

// Changed returns the path of a file that has changed since Start, else that of a directory, else "".
// It makes the next backup read those files again, because the first pass may have torn them.
func (w *Watch) Changed(ctx context.Context) (path string, err error) {
	largest := int64(-1)
	err = walker{enter: func(e *entry) error {
		switch {
		case w.before.has(e):
		case e.is(unix.S_IFREG):
			e.touch()
			if e.Size > largest {
				path, largest = e.path, e.Size
			}
		case path == "":
			path = e.path
		}
		return nil
	}}.walk(ctx, w.top)
	return path, err
}
