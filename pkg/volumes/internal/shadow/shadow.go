package shadow

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// settleTime is how old a change must be for a copy to have all of it. A write sets the ctime first.
const settleTime = 2 * time.Second

// ErrStillWritten reports a volume that changes although its pods are frozen.
var ErrStillWritten = errors.New("a process outside its pods writes to the volume")

// Shadow is the state of a volume at one moment, in another directory.
type Shadow struct {
	*Watch
	// Dir has the shadow.
	Dir string

	seen    stamps          // the entries of the last update
	settled stamps          // those that need no other update while their stamp stays
	copies  map[string]bool // the paths of the files that are no stubs, as restic prints them
	buffer  []byte
	whole   bool // it is a Mirror, which restic does not read
}

// Prepare builds a shadow while the pods run, so that little is left for Update. Only root may have
// access to the parent of dir. It returns an error rather than use the reserve of the disk.
func (w *Watch) Prepare(ctx context.Context, dir string) (*Shadow, error) {
	s := &Shadow{Watch: w, Dir: dir, copies: map[string]bool{}, buffer: make([]byte, 2*chunk)}
	old, mapped := time.Now().Add(-settleTime), mappedFiles()
	return s, s.update(ctx, func(e *entry) bool {
		atRest := time.Unix(e.Ctim.Unix()).Before(old) && !mapped.has(e)
		return atRest || w.before.has(e)
	})
}

// Update makes the shadow equal to the volume. Its pods must be frozen.
func (s *Shadow) Update(ctx context.Context) error {
	return s.update(ctx, func(*entry) bool { return false })
}

// Confirm returns ErrStillWritten unless the volume is as Update has found it.
func (s *Shadow) Confirm(ctx context.Context) error {
	return walker{enter: func(e *entry) error {
		if !s.seen.has(e) {
			return ErrStillWritten
		}
		return nil
	}}.walk(ctx, s.top)
}

// Unchanged reports whether Update has found the volume as it was before the first pass.
func (s *Shadow) Unchanged() bool { return slices.Equal(s.seen, s.before) }

// CheckRead returns an error if a path for which restic has stored new content is a stub.
func (s *Shadow) CheckRead(path string) error {
	if s.copies[path] {
		return nil
	}
	return fmt.Errorf("the first pass lacks %q", path)
}

// printed returns a path as it is in JSON, where each byte that is not UTF-8 is replaced.
func printed(path string) string { return string([]rune(path)) }

// firstLink is the first path of a file with several links.
type firstLink struct {
	path    string
	written bool // in this update
}

func (s *Shadow) update(ctx context.Context, settles func(*entry) bool) error {
	var seen, settled stamps
	links := map[[2]uint64]firstLink{}
	done := func(e *entry, err error) error {
		if err == nil {
			seen = append(seen, e.stamp())
		}
		if err == nil && settles(e) {
			settled = append(settled, e.stamp())
		}
		return err
	}
	enter := func(e *entry) (err error) {
		file := [2]uint64{e.Dev, e.Ino}
		first, linked := links[file]
		outdated := !s.settled.has(e) || first.written
		switch {
		case !outdated:
		case e.is(unix.S_IFDIR):
			err = s.putDirectory(e)
		case linked && e.Nlink > 1:
			err = s.putLink(e, first.path)
		default:
			err = s.putFile(ctx, e)
		}
		if e.is(unix.S_IFDIR) {
			return err
		}
		if err == nil && !linked && e.Nlink > 1 {
			links[file] = firstLink{e.path, outdated}
		}
		return done(e, err)
	}
	leave := func(e *entry) error {
		if s.settled.has(e) {
			return done(e, setTimes(s.pathOf(e), e.Mtim))
		}
		return done(e, e.copyAttributes(s.pathOf(e), e.Mtim))
	}
	err := walker{enter, leave}.walk(ctx, s.top)
	slices.Sort(seen)
	slices.Sort(settled)
	s.seen, s.settled = seen, settled
	return err
}

// pathOf returns the place of an entry in the shadow. It has no link in it, because the same walk has
// made each of its parents a directory.
func (s *Shadow) pathOf(e *entry) string { return filepath.Join(s.Dir, e.path) }
