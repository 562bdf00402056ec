package disks

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// maxDepth limits the open files for directories that a pod has nested. Deeper ones are not counted.
	maxDepth = 200
	// batch is the number of names that are read at once.
	batch = 1000
)

// addTree adds the files below a directory to a share. It follows no links. It does not touch the paths
// in borders, which can be mounts that hang.
func addTree(ctx context.Context, share *Share, path string, borders map[string]bool) error {
	w := walker{share: share, borders: borders}
	err := w.add(ctx, unix.AT_FDCWD, path, path, 0)
	share.Inodes += int64(w.inodes + 0.5)
	return err
}

type walker struct {
	share   *Share
	borders map[string]bool
	inodes  float64 // each hard link counts as its part of a file
}

func (w *walker) add(ctx context.Context, parent int, name, path string, depth int) error {
	var stat unix.Stat_t
	if err := unix.Fstatat(parent, name, &stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return unlessChanged(err)
	}
	isDir := stat.Mode&unix.S_IFMT == unix.S_IFDIR
	links := max(int64(stat.Nlink), 1)
	if isDir {
		links = 1
	}
	w.share.Bytes += stat.Blocks * 512 / links
	w.inodes += 1 / float64(links)
	if !isDir || depth == maxDepth {
		return nil
	}
	fd, err := unix.Openat(parent, name, unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_NOATIME|unix.O_CLOEXEC, 0)
	if err != nil {
		return unlessChanged(err)
	}
	dir := os.NewFile(uintptr(fd), path)
	defer dir.Close()
	return w.addEntries(ctx, dir, depth+1)
}

func (w *walker) addEntries(ctx context.Context, dir *os.File, depth int) error {
	for ctx.Err() == nil {
		names, err := dir.Readdirnames(batch)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return unlessChanged(err)
		}
		for _, name := range names {
			path := dir.Name() + "/" + name
			if w.borders[path] {
				continue
			}
			if err := w.add(ctx, int(dir.Fd()), name, path, depth); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// unlessChanged drops the errors for a file that was removed or replaced during the count.
func unlessChanged(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil
	}
	return err
}
