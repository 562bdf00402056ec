package volumedir

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
)

const (
	// maxDepth limits open files and stack for deeply nested directories.
	maxDepth = 100
	// batch is the number of names that are read at once.
	batch = 1000
)

// removeTree removes a directory and its content. It never follows links or enters mount points: it
// enters a directory only if the kernel did not remove it because it is not empty.
func removeTree(ctx context.Context, parent *os.Root, name string) error {
	if err := remove(parent, name); !isFull(err) {
		return err
	}
	top, err := parent.OpenRoot(name)
	if err != nil {
		return err
	}
	defer top.Close()
	if err := empty(ctx, top, top, 0); err != nil {
		return err
	}
	return remove(parent, name)
}

// remove removes a file, a link or an empty directory, if there is one.
func remove(parent *os.Root, name string) error {
	err := parent.Remove(name)
	if errors.Is(err, unix.EROFS) && makeWritable(parent) == nil {
		err = parent.Remove(name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// makeWritable succeeds if a directory is a subvolume of btrfs. Any user can create a read-only one.
func makeWritable(dir *os.Root) error {
	top, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer top.Close()
	return btrfs.MakeWritable(top)
}

// isFull reports whether a directory was not removed because it is not empty.
func isFull(err error) bool { return errors.Is(err, fs.ErrExist) }

// empty removes everything in a directory below top.
func empty(ctx context.Context, top, dir *os.Root, depth int) error {
	for {
		names, err := list(dir)
		if err != nil || len(names) == 0 {
			return err
		}
		for _, name := range names {
			if err := ctx.Err(); err != nil {
				return fmt.Errorf("interrupted: %w", err)
			}
			err := remove(dir, name)
			if isFull(err) {
				err = enter(ctx, top, dir, name, depth+1)
			}
			if err != nil {
				return err
			}
		}
	}
}

// enter removes a directory that is not empty. If it is nested too deeply, it is moved to top and
// removed later.
func enter(ctx context.Context, top, dir *os.Root, name string, depth int) error {
	if depth > maxDepth {
		return lift(top, dir, name)
	}
	inner, err := dir.OpenRoot(name)
	if err != nil {
		return err
	}
	defer inner.Close()
	if err := empty(ctx, top, inner, depth); err != nil {
		return err
	}
	if err := remove(dir, name); !isFull(err) {
		return err
	}
	return nil // a new file was created; the next listing finds it
}

func lift(top, dir *os.Root, name string) error {
	from, err := dir.Open(".")
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := top.Open(".")
	if err != nil {
		return err
	}
	defer to.Close()
	if err := unix.Renameat(int(from.Fd()), name, int(to.Fd()), rand.Text()); err != nil {
		return fmt.Errorf("move nested directory %s: %w", name, err)
	}
	return nil
}

// list returns some of the names in a directory. It returns none only if the directory is empty.
func list(dir *os.Root) ([]string, error) {
	d, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(batch)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return names, err
}
