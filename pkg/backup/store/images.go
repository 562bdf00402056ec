package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// imagesDir is the folder next to the snapshots with the encrypted blobs of imported images.
const imagesDir = "images"

// Images opens the blobs of imported images in the bucket, with the keys of a server.
func (b *Bucket) Images(p config.Paths) imagestore.Opener { return openImages(p, b.get) }

// Images is like that of a Bucket, for the directory of the cluster or a copy of a bucket's folder.
func (d Dir) Images(p config.Paths) imagestore.Opener { return openImages(p, d.get) }

func openImages(p config.Paths, get func(context.Context, string) (io.ReadCloser, error)) imagestore.Opener {
	return func(ctx context.Context, d digest.Digest) (io.ReadCloser, error) {
		keys, err := backup.BlobKeys(p)
		failures := []error{err}
		for _, key := range keys {
			file, err := get(ctx, path.Join(imagesDir, key.Name(d)))
			if err == nil {
				return &decrypted{file: recorded{ReadCloser: file}, key: key}, nil
			}
			failures = append(failures, err)
		}
		return nil, attempts.Join(failures...)
	}
}

// recorded remembers whether a transfer has failed.
type recorded struct {
	io.ReadCloser
	err error
}

// Read implements io.Reader.
func (r *recorded) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// decrypted is the content of a blob. Its errors tell damage from a failed transfer.
type decrypted struct {
	file  recorded
	key   backup.BlobKey
	plain io.Reader
}

// Read implements io.Reader.
func (d *decrypted) Read(p []byte) (n int, err error) {
	if d.plain == nil {
		d.plain, err = d.key.Decrypt(&d.file)
	}
	if err == nil {
		n, err = d.plain.Read(p)
	}
	if err == nil || err == io.EOF {
		return n, err
	}
	return n, cmp.Or(d.file.err, imagestore.ErrDamaged)
}

// Close implements io.Closer.
func (d *decrypted) Close() error { return d.file.Close() }

// LackingImages returns the names of the images of which the bucket lacks a blob.
func (b *Bucket) LackingImages(ctx context.Context, p config.Paths, images []imported.Image) ([]string, error) {
	return lackingImages(ctx, b, p, images)
}

// LackingImages is like that of a Bucket.
func (d Dir) LackingImages(ctx context.Context, p config.Paths, images []imported.Image) ([]string, error) {
	return lackingImages(ctx, d, p, images)
}

func lackingImages(ctx context.Context, f folder, p config.Paths, images []imported.Image) (names []string, err error) {
	keys, err := backup.BlobKeys(p)
	if err != nil {
		return nil, err
	}
	there, err := f.objects(ctx, imagesDir)
	if err != nil {
		return nil, err
	}
	isLacking := func(d ocispec.Descriptor) bool {
		return !slices.ContainsFunc(keys, func(key backup.BlobKey) bool { return there[key.Name(d.Digest)].Size > 0 })
	}
	for _, image := range images {
		blobs, err := openImages(p, f.get).Blobs(ctx, image)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return names, err
		}
		if err != nil || slices.ContainsFunc(blobs, isLacking) {
			names = append(names, image.Name)
		}
	}
	return names, nil
}
