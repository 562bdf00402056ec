package restore

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"

	"github.com/opencontainers/go-digest"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// ImageSource opens the backups of imported images: next to the snapshot of the last restore, which can
// be in a copy of the bucket, or else in the cluster's bucket or directory. It is nil if there is no such place.
func ImageSource(cfg config.Config, kube func() (kubernetes.Interface, error)) (open imagestore.Opener) {
	p, s3 := cfg.Paths(), cfg.S3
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
	var configured imagestore.Opener
	switch {
	case s3.Enabled():
		configured = inBucket(s3)
	case cfg.Snapshots.SharedDir != "":
		configured = store.Dir(cfg.Snapshots.SharedDir).Images(p)
	default:
		return open
	}
	if open == nil {
		return configured
	}
	return open.Or(configured)
}

// lackingImages returns the imported images of the snapshot that the backups do not have in full. They are
// stored after the snapshot, so a machine can be lost in between.
func (m *setup) lackingImages(ctx context.Context) []string {
	settings := m.cfg.S3
	if u, remote, _ := store.ParseURL(m.opts.Source); remote {
		settings.Bucket = u.Bucket
		settings.Folder = u.Folder
	}
	if len(m.report.Images) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()
	lacking, err := store.Dir(filepath.Dir(m.snapshot.File)).LackingImages(ctx, m.cfg.Paths(), m.original.images)
	if err != nil {
		lacking = m.report.Images
	}
	images := slices.DeleteFunc(slices.Clone(m.original.images), func(image imported.Image) bool { return !slices.Contains(lacking, image.Name) })
	if !settings.Enabled() {
		if dir := m.cfg.Snapshots.SharedDir; dir != "" {
			lacking, _ = store.Dir(dir).LackingImages(ctx, m.cfg.Paths(), images) // the doctor names them after the start
		}
		return lacking
	}
	b, err := store.OpenBucket(ctx, settings, func() (kubernetes.Interface, error) { return nil, errors.New("the API server is stopped") })
	if err != nil {
		return nil // the doctor names them after the start
	}
	lacking, _ = b.LackingImages(ctx, m.cfg.Paths(), images) // likewise
	return lacking
}
