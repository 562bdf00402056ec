package imagestore

import (
	"context"
	"fmt"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/plugins/content/local"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// maxFreeManifest is the size up to which a manifest may use the disk's reserve, in bytes. A server needs
// all manifests before it can delete unused layers.
const maxFreeManifest = 4 << 20

// directory is the directory of a server's images.
type directory struct {
	dir     string
	measure func(dir string) (disk.Space, error)
}

// fits returns a *disk.FullError if more bytes would use the reserve.
func (d directory) fits(more int64) error {
	space, err := d.measure(d.dir)
	if err != nil {
		return err
	}
	return space.Check(d.dir, more)
}

// open returns a content store in the directory or below it, which does not fill the disk.
func (d directory) open(dir string) (content.Store, error) {
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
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
	disk directory
}

func (s limitedStore) Writer(ctx context.Context, opts ...content.WriterOpt) (content.Writer, error) {
	blob := writerOptions(opts).Desc
	isManifest := images.IsManifestType(blob.MediaType) || images.IsIndexType(blob.MediaType)
	if isManifest && 0 < blob.Size && blob.Size <= maxFreeManifest {
		return s.Store.Writer(ctx, opts...)
	}
	if err := s.disk.fits(blob.Size); err != nil {
		return nil, err
	}
	w, err := s.Store.Writer(ctx, opts...)
	return limitedWriter{w, s.disk}, err
}

// limitedWriter checks the space with each write, because others write to the disk, too.
type limitedWriter struct {
	content.Writer
	disk directory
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
