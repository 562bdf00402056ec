package imagestore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// maxJSON is the size limit of a manifest or a configuration, in bytes.
const maxJSON = 8 << 20

// verifier checks that the images of an unpacked archive are complete and undamaged.
type verifier struct {
	store   content.Store
	diffIDs map[digest.Digest]digest.Digest // the digests of layers without their compression
}

// image returns an image with the platforms that the archive contains completely. docker save
// includes the index of all platforms, but the content of only some.
func (v *verifier) image(ctx context.Context, name string, target ocispec.Descriptor) (imported.Image, error) {
	image, sizes, seen := imported.Image{Name: name}, map[digest.Digest]int64{}, map[digest.Digest]bool{}
	var missing error
	target.Platform = nil // the configuration decides
	err := images.Walk(ctx, images.HandlerFunc(func(ctx context.Context, d ocispec.Descriptor) ([]ocispec.Descriptor, error) {
		if seen[d.Digest] || isAttachment(d) {
			return nil, nil
		}
		seen[d.Digest] = true
		m := imported.Manifest{MediaType: d.MediaType, Digest: d.Digest, Size: d.Size}
		var index ocispec.Index
		var blobs []ocispec.Descriptor
		var err error
		if images.IsIndexType(d.MediaType) {
			err = readJSON(ctx, v.store, d, &index)
		} else {
			m.Platform, blobs, err = v.manifest(ctx, d)
		}
		if errdefs.IsNotFound(err) || errors.Is(err, errNotForLinux) {
			missing = cmp.Or(missing, err)
			return nil, nil
		}
		image.Manifests = append(image.Manifests, m)
		for _, blob := range append(blobs, d) {
			sizes[blob.Digest] = blob.Size
		}
		return index.Manifests, err
	}), target)
	if err == nil && len(image.Platforms()) == 0 {
		err = cmp.Or(missing, errNotForLinux)
	}
	switch {
	case errors.Is(err, errNotForLinux):
		return image, fmt.Errorf("%s is %w", name, err)
	case err != nil:
		return image, fmt.Errorf("the archive is damaged: image %s: %w", name, err)
	}
	for _, size := range sizes {
		image.Size += size
	}
	return image, nil
}

var errNotForLinux = errors.New("not a container image for Linux")

// manifest verifies the image of one platform, and returns that and its blobs.
func (v *verifier) manifest(ctx context.Context, d ocispec.Descriptor) (platform string, blobs []ocispec.Descriptor, err error) {
	var manifest ocispec.Manifest
	var config ocispec.Image
	if err := readJSON(ctx, v.store, d, &manifest); err != nil {
		return "", nil, err
	}
	if !images.IsConfigType(manifest.Config.MediaType) {
		return "", nil, errNotForLinux
	}
	if err := readJSON(ctx, v.store, manifest.Config, &config); err != nil {
		return "", nil, err
	}
	p := cmp.Or(d.Platform, &config.Platform)
	platform = platforms.Format(platforms.Normalize(*p))
	if _, err := platforms.Parse(platform); err != nil || p.OS != "linux" || p.Architecture == "" {
		return "", nil, fmt.Errorf("%w: its platform is %q", errNotForLinux, p.OS+"/"+p.Architecture)
	}
	if len(manifest.Layers) != len(config.RootFS.DiffIDs) {
		return "", nil, fmt.Errorf("it has %d layers, but its configuration lists %d", len(manifest.Layers), len(config.RootFS.DiffIDs))
	}
	for i, layer := range manifest.Layers {
		if err := v.layer(ctx, layer, config.RootFS.DiffIDs[i]); err != nil {
			return "", nil, fmt.Errorf("layer %d: %w", i+1, err)
		}
	}
	return platform, append(manifest.Layers, manifest.Config), nil
}

// layer compares a layer with the configuration. Old archives of Docker have no other checksum.
func (v *verifier) layer(ctx context.Context, d ocispec.Descriptor, want digest.Digest) error {
	blob, err := openBlob(ctx, v.store, d)
	if err != nil {
		return err
	}
	defer blob.Close()
	if d.Digest == want || v.diffIDs[d.Digest] == want || strings.HasSuffix(d.MediaType, "+encrypted") {
		return nil
	}
	plain, err := compression.DecompressStream(content.NewReader(blob))
	if err != nil {
		return err
	}
	defer plain.Close()
	if v.diffIDs[d.Digest], err = digest.FromReader(plain); err == nil && v.diffIDs[d.Digest] != want {
		err = fmt.Errorf("its content does not have the digest %s", want)
	}
	return err
}

func openBlob(ctx context.Context, store content.Provider, d ocispec.Descriptor) (content.ReaderAt, error) {
	blob, err := store.ReaderAt(ctx, d)
	if errdefs.IsNotFound(err) {
		return nil, fmt.Errorf("blob %s %w", d.Digest, errdefs.ErrNotFound)
	}
	if err == nil && blob.Size() != d.Size {
		return nil, errors.Join(fmt.Errorf("blob %s has %d bytes instead of %d", d.Digest, blob.Size(), d.Size), blob.Close())
	}
	return blob, err
}

func readJSON(ctx context.Context, store content.Provider, d ocispec.Descriptor, into any) error {
	if d.Size > maxJSON {
		return fmt.Errorf("blob %s is too large for a manifest or a configuration", d.Digest)
	}
	blob, err := openBlob(ctx, store, d)
	if err != nil {
		return err
	}
	defer blob.Close()
	if err := json.NewDecoder(content.NewReader(blob)).Decode(into); err != nil {
		return fmt.Errorf("decode blob %s: %w", d.Digest, err)
	}
	return nil
}

// withPlatform returns the entry of a verified manifest in an index.
func withPlatform(m imported.Manifest) ocispec.Descriptor {
	d, p := m.Descriptor(), platforms.MustParse(m.Platform)
	d.Platform = &p
	return d
}
