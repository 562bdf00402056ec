package shadow

import (
	"context"
	"fmt"
	"os"
	"time"
)

// Mirror is a Shadow without stubs: a whole copy of a directory, with the times of its files.
type Mirror struct{ shadow *Shadow }

// NewMirror returns a Mirror of an open directory in dir, which must exist. Only root may have access to the
// parent of dir.
func NewMirror(top *os.File, dir string) Mirror {
	return Mirror{&Shadow{Watch: &Watch{top: top}, Dir: dir, whole: true, buffer: make([]byte, 2*chunk)}}
}

// Update copies what can have changed since the last call. The copy equals the directory if nothing has
// written to that meanwhile. Progress gets the bytes of the files that Update has passed so far.
func (m Mirror) Update(ctx context.Context, progress func(bytes int64)) error {
	old := time.Now().Add(-settleTime)
	mapped := mappedFiles()
	var passed int64
	return m.shadow.update(ctx, func(e *entry) bool {
		passed += e.Blocks * 512
		progress(passed)
		return time.Unix(e.Ctim.Unix()).Before(old) && !mapped.has(e)
	})
}

// Confirm returns an error unless the directory is as the last Update has found it, except for one path.
func (m Mirror) Confirm(ctx context.Context, except string) error {
	return walker{enter: func(e *entry) error {
		if e.path != except && !m.shadow.seen.has(e) {
			return fmt.Errorf("it has changed: %w", ErrStillWritten)
		}
		return nil
	}}.walk(ctx, m.shadow.top)
}
