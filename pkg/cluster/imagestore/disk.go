package imagestore

import (
	"context"
	"fmt"
	"os"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/plugins/content/local"
	"golang.org/x/sys/unix"
)

// reservePercent is how much of the disk images leave free. The kubelet evicts pods below 5%, and the
// datastore stops on a full disk.
const reservePercent = 6

// space returns the size of the file system with a directory, and its free part, in bytes.
type space func(dir string) (size, free int64, err error)

func statfs(dir string) (size, free int64, err error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, 0, fmt.Errorf("read free space of %s: %w", dir, err)
	}
	return int64(s.Blocks) * s.Frsize, int64(s.Bavail) * s.Frsize, nil
}

// diskFullError reports that a blob does not fit on the disk.
type diskFullError struct {
	dir                   string
	needed, free, reserve int64
}

func (e *diskFullError) Error() string {
	return fmt.Sprintf("not enough disk space in %s: %s are free, the image needs at least %s more, and %s (%d%%) must stay free",
		e.dir, megabytes(e.free), megabytes(e.needed), megabytes(e.reserve), reservePercent)
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// disk is the directory of a server's images.
type disk struct {
	dir   string
	space space
}

// fits returns a diskFullError if more bytes would use the reserve.
func (d disk) fits(more int64) error {
	size, free, err := d.space(d.dir)
	if reserve := size / 100 * reservePercent; err == nil && size > 0 && free-more < reserve {
		return &diskFullError{dir: d.dir, needed: more, free: free, reserve: reserve}
	}
	return err
}

// open returns a content store in the directory or below it, which does not fill the disk.
func (d disk) open(dir string) (content.Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create image store: %w", err)
	}
	store, err := local.NewStore(dir)
	if err != nil {
		return nil, fmt.Errorf("open image store: %w", err)
	}
	return limitedStore{store, d}, nil
}

type limitedStore struct {
	content.Store
	disk disk
}

func (s limitedStore) Writer(ctx context.Context, opts ...content.WriterOpt) (content.Writer, error) {
	if err := s.disk.fits(writerOptions(opts).Desc.Size); err != nil {
		return nil, err
	}
	w, err := s.Store.Writer(ctx, opts...)
	return limitedWriter{w, s.disk}, err
}

// limitedWriter checks the space with each write, because others write to the disk, too.
type limitedWriter struct {
	content.Writer
	disk disk
}

func (w limitedWriter) Write(p []byte) (int, error) {
	if err := w.disk.fits(int64(len(p))); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}

func writerOptions(opts []content.WriterOpt) (all content.WriterOpts) {
	for _, opt := range opts {
		_ = opt(&all) // the store reports the error
	}
	return all
}
