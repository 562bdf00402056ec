package shadow

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// entry is a name in a volume, as a walk has found it.
type entry struct {
	dir   int // the open directory that has the name
	name  string
	path  string   // from the top of the volume
	names []string // in a directory, sorted
	unix.Stat_t
}

func (e *entry) is(kind uint32) bool { return e.Mode&unix.S_IFMT == kind }

// open follows no link, and waits for no FIFO that a pod has put in the entry's place.
func (e *entry) open(flags int) (*os.File, error) {
	fd, err := unix.Openat(e.dir, e.name, flags|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_NOATIME|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), e.path), nil
}

// touch changes the ctime, so that the next pass of restic reads the file.
func (e *entry) touch() {
	// A file that refuses this cannot be written through a mapping either.
	_ = unix.UtimesNanoAt(e.dir, e.name, []unix.Timespec{e.Atim, {Nsec: unix.UTIME_OMIT}}, unix.AT_SYMLINK_NOFOLLOW)
}

var seed = maphash.MakeSeed()

// stamp returns a number that differs after each change of the entry.
func (e *entry) stamp() uint64 {
	type state struct {
		path         string
		inode        uint64
		size         int64
		mtime, ctime unix.Timespec
	}
	return maphash.Comparable(seed, state{e.path, e.Ino, e.Size, e.Mtim, e.Ctim})
}

// stamps is a sorted set. It describes a million files in 8 MB.
type stamps []uint64

func (s stamps) has(e *entry) bool {
	_, found := slices.BinarySearch(s, e.stamp())
	return found
}

// walker visits each name of a volume once. It skips sockets, as restic does, and what vanishes.
type walker struct {
	enter func(*entry) error
	leave func(*entry) error // after the content of a directory; may be nil
}

func (w walker) walk(ctx context.Context, top *os.File) error {
	return w.visit(ctx, &entry{dir: int(top.Fd()), name: ".", path: "."})
}

func (w walker) visit(ctx context.Context, e *entry) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := unix.Fstatat(e.dir, e.name, &e.Stat_t, unix.AT_SYMLINK_NOFOLLOW); err != nil || e.is(unix.S_IFSOCK) {
		return e.unlessGone(err)
	}
	if len(e.path) >= unix.PathMax {
		return unix.ENAMETOOLONG
	}
	if !e.is(unix.S_IFDIR) {
		return e.unlessGone(w.enter(e))
	}
	dir, err := e.open(unix.O_DIRECTORY)
	if err != nil {
		return e.unlessGone(err)
	}
	defer dir.Close()
	if e.names, err = dir.Readdirnames(0); err != nil {
		return e.unlessGone(err)
	}
	slices.Sort(e.names)
	e.names = slices.Compact(e.names)
	if err := w.enter(e); err != nil {
		return e.unlessGone(err)
	}
	fd := int(dir.Fd())
	for _, name := range e.names {
		if err := w.visit(ctx, &entry{dir: fd, name: name, path: filepath.Join(e.path, name)}); err != nil {
			return err
		}
	}
	if w.leave == nil {
		return nil
	}
	return e.unlessGone(w.leave(e))
}

// unlessGone returns nil for an error that means that the entry was deleted or replaced meanwhile.
func (e *entry) unlessGone(err error) error {
	if err == nil || errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil
	}
	return fmt.Errorf("%q: %w", e.path, err)
}
