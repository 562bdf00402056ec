package imagestore

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/singleflight"
	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

const (
	// verifiedFor is how long an unchanged blob is served without another check. Nodes pull a new image
	// at about the same time.
	verifiedFor = time.Minute
	// unreadableFor is how long a blob counts as missing after an error of the disk, unless a read succeeds.
	unreadableFor = 24 * time.Hour
	// ingestDir is the directory of a content store with the blobs that are being written.
	ingestDir = "ingest"
)

// blobs are the manifests, configurations and layers on this server.
type blobs struct {
	directory
	verifying  singleflight.Group
	verified   *cache.Expiring
	unreadable *cache.Expiring // versions of files that the disk has failed to read
	damaged    func()          // called after a blob was found damaged or unreadable

	mu    sync.Mutex
	store content.Store // nil until the first write
}

func newBlobs(dir string, damaged func()) *blobs {
	return &blobs{directory: directory{dir, disk.Measure}, verified: cache.NewExpiring(), unreadable: cache.NewExpiring(), damaged: damaged}
}

// blobFile returns the file of a blob in a content store. The digest must be valid.
func blobFile(store string, d digest.Digest) string {
	return filepath.Join(store, ocispec.ImageBlobsDir, d.Algorithm().String(), d.Encoded())
}

// has reports whether a blob exists with its size, and was not found unreadable. It does not read it.
func (b *blobs) has(d ocispec.Descriptor) bool {
	info, err := os.Stat(blobFile(b.dir, d.Digest))
	if err != nil || info.Size() != d.Size {
		return false
	}
	_, unreadable := b.unreadable.Get(versionOf(d.Digest, info))
	return !unreadable
}

// read opens a blob after it has verified all of it, so that no client receives a damaged part. It
// deletes a damaged blob, and returns fs.ErrNotExist for it.
func (b *blobs) read(ctx context.Context, d digest.Digest) (*os.File, error) {
	file, err := os.Open(blobFile(b.dir, d))
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err == nil {
		version := versionOf(d, info)
		_, err, _ = b.verifying.Do(version, func() (any, error) {
			if _, ok := b.verified.Get(version); ok {
				return nil, nil
			}
			err := b.verify(ctx, file, info, d)
			if err == nil {
				b.verified.Set(version, nil, verifiedFor)
			}
			return nil, err
		})
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// write stores a blob if its content has the digest. It replaces one of another size.
func (b *blobs) write(ctx context.Context, d ocispec.Descriptor, from io.Reader) error {
	store, err := b.writable()
	if err == nil && !b.has(d) {
		err = atomicfile.Remove(blobFile(b.dir, d.Digest))
	}
	if err != nil {
		return err
	}
	ref := rand.Text()
	defer func() { _ = store.Abort(ctx, ref) }() // the next start deletes it, too
	return content.WriteBlob(ctx, store, ref, from, d)
}

// writable returns the content store. It creates its directories again if someone has deleted them.
func (b *blobs) writable() (store content.Store, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.store == nil || !atomicfile.Exists(filepath.Join(b.dir, ingestDir)) {
		b.store, err = b.open(b.dir)
	}
	return b.store, err
}

// move moves a blob from another content store on the disk. It replaces a damaged one.
func (b *blobs) move(store string, d digest.Digest) error {
	target := blobFile(b.dir, d)
	if err := atomicfile.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	if err := os.Rename(blobFile(store, d), target); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(target))
}

// walk calls visit for each blob of an image. Then it reads each manifest to find the next blobs, so
// visit must have stored it. The error is fs.ErrNotExist if this server lacks a manifest.
func (b *blobs) walk(ctx context.Context, image imported.Image, visit func(ocispec.Descriptor) error) error {
	var missing error
	for _, m := range image.Manifests {
		if err := visit(m.Descriptor()); err != nil {
			return err
		}
		children, err := b.opener().children(ctx, m)
		if errors.Is(err, fs.ErrNotExist) {
			missing = err
		} else if err != nil {
			return err
		}
		for _, d := range children {
			if err := visit(d); err != nil {
				return err
			}
		}
	}
	return missing
}

// opener is read as an Opener.
func (b *blobs) opener() Opener {
	return func(ctx context.Context, d digest.Digest) (io.ReadCloser, error) { return b.read(ctx, d) }
}
