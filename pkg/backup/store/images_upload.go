package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// imageUpload has the imported images of a snapshot.
type imageUpload struct {
	key     backup.BlobKey
	stored  imagestore.Opener
	blobs   map[string][]ocispec.Descriptor // by the name of the image
	sizes   map[string]int64                // by the name in imagesDir
	lacking []string                        // images that neither this server nor the folder has
}

// planImages reads which blobs a snapshot needs.
func planImages(ctx context.Context, f folder, p config.Paths, e Entry) (*imageUpload, error) {
	u := &imageUpload{stored: imagestore.Stored(p), blobs: map[string][]ocispec.Descriptor{}, sizes: map[string]int64{}}
	if !atomicfile.Exists(p.ImageStore) || !readable(p, e.Metadata) {
		return u, nil
	}
	keys, err := backup.BlobKeys(p)
	if err != nil {
		return u, err
	}
	u.key = keys[0]
	s, err := backup.Keyring{Paths: p}.Open(e.Location)
	if err != nil {
		return u, err
	}
	catalog, err := backup.ImagesOf(s)
	for _, image := range catalog.Images {
		blobs, err := u.stored.Or(openImages(p, f.get)).Blobs(ctx, image)
		if err != nil {
			u.lacking = append(u.lacking, image.Name)
		}
		u.blobs[image.Name] = blobs
		for _, d := range blobs {
			if _, u.sizes[u.key.Name(d.Digest)], err = u.key.Encrypt(nil, d.Size); err != nil {
				return u, err
			}
		}
	}
	return u, err
}

// lackingAfter returns the names of the images that the folder lacks after a result of putImages.
func (u *imageUpload) lackingAfter(err error) []string {
	if err != nil {
		return slices.Sorted(maps.Keys(u.blobs))
	}
	return slices.Compact(slices.Sorted(slices.Values(u.lacking)))
}

// putImages stores the blobs that the folder lacks.
func putImages(ctx context.Context, f folder, u *imageUpload, o uploadOptions) error {
	valid := o.validBlobs
	if len(u.sizes) == 0 {
		return nil
	}
	there, err := f.objects(ctx, imagesDir)
	writeOnly := denied(err)
	if err != nil && !writeOnly {
		return err
	}
	var total int64
	for name := range u.sizes {
		wasValid, known := valid[name]
		damaged := known && !wasValid
		if !writeOnly {
			valid[name] = there[name].Size == u.sizes[name] && !damaged
		}
		if !valid[name] {
			total += u.sizes[name]
		}
	}
	if total == 0 {
		return nil
	}
	sent := newCounter(o.show, "Uploading imported images", total)
	for image, blobs := range u.blobs {
		for _, d := range blobs {
			name := u.key.Name(d.Digest)
			if valid[name] {
				continue
			}
			err := putBlob(ctx, f, u, d, sent)
			if errors.Is(err, fs.ErrNotExist) {
				u.lacking = append(u.lacking, image)
				break
			}
			if err != nil {
				return fmt.Errorf("image %s: %w", image, err)
			}
			valid[name] = true
		}
	}
	return nil
}

func putBlob(ctx context.Context, f folder, u *imageUpload, d ocispec.Descriptor, sent io.Reader) error {
	blob, err := u.stored(ctx, d.Digest)
	if err != nil {
		return err
	}
	defer blob.Close()
	encrypted, size, err := u.key.Encrypt(blob, d.Size)
	if err != nil {
		return err
	}
	return f.putCounted(ctx, path.Join(imagesDir, u.key.Name(d.Digest)), encrypted, size, sent)
}
