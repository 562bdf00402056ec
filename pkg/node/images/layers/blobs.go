package layers

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/containerd/log"
	"github.com/containerd/platforms"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/identity"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// blob is the archive from which a layer was unpacked. containerd syncs blobs before it records them.
type blob struct {
	ocispec.Descriptor
	diffID digest.Digest // of the uncompressed archive
	image  string        // the name of an image that has it
}

// blobs returns the blobs that containerd has, by the chain IDs of their layers.
func (s store) blobs(ctx context.Context) (map[string]blob, error) {
	list, err := s.client.ImageService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}
	found := map[string]blob{}
	for _, image := range list {
		if err := s.addBlobs(ctx, image, found); err != nil { // for example, one for another platform
			log.G(ctx).WithError(err).WithField("name", image.Name).Debug("failed to list layers of image")
		}
	}
	return found, nil
}

func (s store) addBlobs(ctx context.Context, image images.Image, found map[string]blob) error {
	blobs := s.client.ContentStore()
	manifest, err := images.Manifest(ctx, blobs, image.Target, platforms.Default())
	if err != nil {
		return err
	}
	diffIDs, err := images.RootFS(ctx, blobs, manifest.Config)
	if err != nil {
		return err
	}
	archives := slices.DeleteFunc(manifest.Layers, func(d ocispec.Descriptor) bool { return !images.IsLayerType(d.MediaType) })
	if len(archives) != len(diffIDs) {
		return fmt.Errorf("manifest has %d layers, but the configuration has %d", len(archives), len(diffIDs))
	}
	for i, chainID := range identity.ChainIDs(slices.Clone(diffIDs)) {
		other, known := found[chainID.String()]
		if known && !strings.HasPrefix(other.image, "sha256:") { // users know an image by its name, not its ID
			continue
		}
		if _, err := blobs.Info(ctx, archives[i].Digest); err == nil {
			found[chainID.String()] = blob{Descriptor: archives[i], diffID: diffIDs[i], image: image.Name}
		}
	}
	return nil
}

// matches reports whether the directory of a layer has everything in its blob. It writes nothing.
func (s store) matches(ctx context.Context, l layer, source blob) bool {
	err := s.compare(ctx, l, source)
	if err != nil {
		log.G(ctx).WithError(err).WithField("path", l.dir).Debug("image layer differs from its blob")
	}
	return err == nil
}

func (s store) compare(ctx context.Context, l layer, source blob) error {
	compressed, err := s.client.ContentStore().ReaderAt(ctx, source.Descriptor)
	if err != nil {
		return err
	}
	defer compressed.Close()
	archive, err := compression.DecompressStream(bufio.NewReaderSize(content.NewReader(compressed), 1<<20)) // each read is a request
	if err != nil {
		return err
	}
	defer archive.Close()
	return compareWithArchive(l.dir, archive)
}
