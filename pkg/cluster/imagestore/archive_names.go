package imagestore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/opencontainers/go-digest"
	"github.com/opencontainers/image-spec/specs-go"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

// imagesOf returns the verified images of an archive's index. The name, if it is set, replaces those
// in the archive.
func imagesOf(ctx context.Context, store content.Store, index ocispec.Index, name string) ([]imported.Image, error) {
	named, err := byName(index, name)
	if err != nil {
		return nil, err
	}
	var list []imported.Image
	v := &verifier{store: store, diffIDs: map[digest.Digest]digest.Digest{}}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		target, err := combine(ctx, v, name, named[name])
		if err != nil {
			return nil, err
		}
		image, err := v.image(ctx, name, target)
		if err != nil {
			return nil, err
		}
		if strings.Contains(name, "@") && name != image.Pinned() {
			return nil, fmt.Errorf("image %s has the digest %s in this archive: use --name with a tag", name, target.Digest)
		}
		list = append(list, image)
	}
	return list, nil
}

// byName returns the different entries of an index for each complete name.
func byName(index ocispec.Index, override string) (map[string][]ocispec.Descriptor, error) {
	named := map[string][]ocispec.Descriptor{}
	hasName := map[digest.Digest]bool{}
	entries := slices.DeleteFunc(slices.Clone(index.Manifests), isAttachment)
	for _, entry := range entries {
		name := cmp.Or(override, nameOf(entry))
		if name == "" {
			continue
		}
		name, err := fullName(name)
		if err != nil {
			return nil, fmt.Errorf("%w; choose another with --name", err)
		}
		if !slices.ContainsFunc(named[name], func(d ocispec.Descriptor) bool { return d.Digest == entry.Digest }) {
			named[name] = append(named[name], entry)
		}
		hasName[entry.Digest] = true
	}
	switch {
	case len(entries) == 0:
		return nil, errors.New("the archive contains no image")
	case slices.ContainsFunc(entries, func(d ocispec.Descriptor) bool { return !hasName[d.Digest] }):
		return nil, errors.New("the archive has an image without a name: save it by its name and tag, or use --name")
	}
	return named, nil
}

// isAttachment reports whether an entry is a signature, an attestation or another artifact.
func isAttachment(d ocispec.Descriptor) bool {
	isImage := images.IsManifestType(d.MediaType) || images.IsIndexType(d.MediaType)
	return !isImage || d.Annotations[images.AnnotationManifestSubject] != "" || d.Platform != nil && d.Platform.OS == "unknown"
}

// nameOf returns the name of an entry, or "" if it has only a tag or an ID.
func nameOf(d ocispec.Descriptor) string {
	name := cmp.Or(d.Annotations[images.AnnotationImageName], d.Annotations[ocispec.AnnotationRefName])
	if digest.Digest(name).Validate() == nil || !strings.ContainsAny(name, "/:@") {
		return ""
	}
	return name
}

// combine returns what a name refers to: its only entry, or a new index of entries for different
// platforms.
func combine(ctx context.Context, v *verifier, name string, entries []ocispec.Descriptor) (ocispec.Descriptor, error) {
	if len(entries) == 1 {
		return entries[0], nil
	}
	index := ocispec.Index{Versioned: specs.Versioned{SchemaVersion: 2}, MediaType: ocispec.MediaTypeImageIndex}
	taken := map[string]bool{}
	for _, entry := range entries {
		image, err := v.image(ctx, name, entry)
		if err != nil {
			return entry, err
		}
		for _, m := range image.Manifests {
			if m.Platform == "" {
				continue
			}
			if taken[m.Platform] {
				return entry, fmt.Errorf("several images for %s would have the name %s: save one of them", m.Platform, name)
			}
			taken[m.Platform] = true
			index.Manifests = append(index.Manifests, withPlatform(m))
		}
	}
	text, err := json.Marshal(index)
	if err != nil {
		return ocispec.Descriptor{}, fmt.Errorf("encode index of image %s: %w", name, err)
	}
	target := ocispec.Descriptor{MediaType: index.MediaType, Digest: digest.FromBytes(text), Size: int64(len(text))}
	return target, content.WriteBlob(ctx, v.store, target.Digest.String(), bytes.NewReader(text), target)
}
