package restore

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/opencontainers/go-digest"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
)

// ImageSource opens the backups of imported images: next to the snapshot of the last restore, which can
// be in a copy of the bucket, or else in the configured one. It is nil if there is no such place.
func ImageSource(p config.Paths, s3 config.S3, kube func() (kubernetes.Interface, error)) (open imagestore.Opener) {
	inBucket := func(s3 config.S3) imagestore.Opener {
		return func(ctx context.Context, d digest.Digest) (io.ReadCloser, error) {
			b, err := store.OpenBucket(ctx, s3, kube)
			if err != nil {
				return nil, err
			}
			return b.Images(p)(ctx, d)
		}
	}
	last, restored, _ := lastRecord(p) // the start reports a damaged record
	if u, remote, _ := store.ParseURL(last.Source); remote {
		source := s3
		source.Bucket, source.Folder = u.Bucket, u.Folder
		open = inBucket(source)
	} else if restored {
		open = store.Dir(filepath.Dir(last.File)).Images(p)
	}
	switch {
	case !s3.Enabled():
		return open
	case open == nil:
		return inBucket(s3)
	}
	return open.Or(inBucket(s3))
}

// lackingImages returns the imported images of the snapshot that the bucket does not have in full. They are
// uploaded after the snapshot, so a machine can be lost in between.
func (m *setup) lackingImages(ctx context.Context) []string {
	settings := m.cfg.S3
	if u, remote, _ := store.ParseURL(m.opts.Source); remote {
		settings.Bucket = u.Bucket
		settings.Folder = u.Folder
	}
	if len(m.report.Images) == 0 || !settings.Enabled() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	b, err := store.OpenBucket(ctx, settings, func() (kubernetes.Interface, error) { return nil, errors.New("the API server is stopped") })
	if err != nil {
		return nil // the doctor names them after the start
	}
	lacking, _ := b.LackingImages(ctx, m.cfg.Paths(), m.original.images) // likewise
	return lacking
}
