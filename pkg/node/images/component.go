package images

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/containerd/containerd/v2/pkg/namespaces"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
)

// Importer imports images into containerd.
type Importer struct {
	dir      string // of users' archives
	record   string // the file that lists the imported ones
	embedded fs.FS
	connect  func(context.Context) (store, error)
	interval time.Duration // between checks for removed images
	ready    readiness.Result
	progress atomic.Pointer[progress] // nil until the embedded images are imported
	stopped  atomic.Bool
}

// store is the image store of containerd, or of a test. It is safe for concurrent use.
type store interface {
	io.Closer
	// digests returns the digest of each image by its reference.
	digests(ctx context.Context) (map[string]string, error)
	// load imports an archive, and returns the digest of each of its images by reference.
	load(ctx context.Context, archive io.Reader) (map[string]string, error)
	// unpack unpacks an image's file system, so that containers start sooner.
	unpack(ctx context.Context, ref string) error
	// unpin allows the kubelet to remove images.
	unpin(ctx context.Context, refs []string) error
}

// New returns an Importer. containerd must be ready when Run is called.
func New(cfg config.Config) *Importer {
	p := cfg.Paths()
	sub, err := fs.Sub(embedded, "embedded")
	if err != nil {
		panic(err) // impossible: the name is valid
	}
	return &Importer{
		dir:      p.Images,
		record:   p.ImagesImported,
		embedded: sub,
		interval: checkInterval,
		connect:  func(ctx context.Context) (store, error) { return open(ctx, cfg) },
	}
}

// Run imports the embedded images, then the archives in the images directory, also new ones,
// until ctx ends. It returns an error if an embedded image cannot be imported.
func (i *Importer) Run(ctx context.Context) error {
	i.stopped.Store(false)
	defer i.stopped.Store(true)
	s, err := i.connect(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	ctx = namespaces.WithNamespace(ctx, namespace)
	if err := i.importEmbedded(ctx, s); err != nil {
		return ignoreCanceled(ctx, err)
	}
	i.ready.Set(nil)
	return ignoreCanceled(ctx, i.watch(ctx, s))
}

// Ready returns nil when all embedded images have been imported, and none is missing.
func (i *Importer) Ready(context.Context) error {
	return i.ready.Err("importing packaged images")
}

// ignoreCanceled returns nil if ctx is done.
func ignoreCanceled(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return fmt.Errorf("import images: %w", err)
	}
	return nil
}
