package shadow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// checkRoom returns an error unless the disk has inodes, and need bytes, beyond its reserve.
func (s *Shadow) checkRoom(need int64) error {
	dir := filepath.Dir(s.Dir)
	if s.whole {
		dir = s.Dir // it can be a mount point
	}
	short, err := disk.Short(dir, need)
	if short {
		return unix.ENOSPC
	}
	return err
}

// clear makes room for a new entry at its path.
func (s *Shadow) clear(e *entry) error {
	delete(s.copies, printed(e.path))
	if err := os.RemoveAll(s.pathOf(e)); err != nil {
		return err
	}
	return s.checkRoom(0)
}

// putDirectory creates a directory, or removes the names that it no longer has.
func (s *Shadow) putDirectory(e *entry) error {
	to := s.pathOf(e)
	if info, err := os.Lstat(to); err != nil || !info.IsDir() {
		if err := s.clear(e); err != nil {
			return err
		}
		return os.Mkdir(to, 0o700)
	}
	present, err := os.ReadDir(to)
	for _, p := range present {
		if _, found := slices.BinarySearch(e.names, p.Name()); !found && err == nil {
			err = os.RemoveAll(filepath.Join(to, p.Name()))
		}
	}
	return err
}

func (s *Shadow) putLink(e *entry, first string) error {
	if err := s.clear(e); err != nil {
		return err
	}
	if s.copies[printed(first)] {
		s.copies[printed(e.path)] = true
	}
	return os.Link(filepath.Join(s.Dir, first), s.pathOf(e))
}

// putFile writes anything but a directory.
func (s *Shadow) putFile(ctx context.Context, e *entry) error {
	to, mtime, changed := s.pathOf(e), e.Mtim, !s.before.has(e)
	var earlier entry
	reusable := unix.Lstat(to, &earlier.Stat_t) == nil && earlier.is(unix.S_IFREG) && earlier.Nlink == 1
	if !reusable || !e.is(unix.S_IFREG) {
		earlier.Blocks = 0
		if err := s.create(e); err != nil {
			return err
		}
	}
	delete(s.copies, printed(e.path))
	if changed && !s.whole {
		s.copies[printed(e.path)] = true
	}
	var err error
	switch {
	case !e.is(unix.S_IFREG):
	case changed:
		// restic reads only files whose size or mtime differs from the first pass.
		if !s.whole {
			mtime.Nsec ^= 1
		}
		err = s.copyContent(ctx, e, (e.Blocks-earlier.Blocks)*512)
	default:
		err = os.Truncate(to, e.Size)
	}
	if err != nil {
		return err
	}
	if err := e.copyAttributes(to, mtime); err != nil {
		return err
	}
	if err := unix.Lstat(to, &earlier.Stat_t); err != nil || earlier.Mtim == mtime {
		return err
	}
	return fmt.Errorf("the file system of %s rounds timestamps", s.Dir)
}

// create creates a link, a special file or an empty one.
func (s *Shadow) create(e *entry) error {
	if err := s.clear(e); err != nil {
		return err
	}
	if !e.is(unix.S_IFLNK) {
		return unix.Mknod(s.pathOf(e), e.Mode&unix.S_IFMT|0o600, int(e.Rdev))
	}
	n, err := unix.Readlinkat(e.dir, e.name, s.buffer)
	if err != nil {
		return err
	}
	return os.Symlink(string(s.buffer[:n]), s.pathOf(e))
}
