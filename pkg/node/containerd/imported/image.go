// Package imported describes the images of kelp image import, which servers store and containerd pulls.
package imported

import (
	"slices"
	"time"

	"github.com/containerd/platforms"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// PackagedRegistry is the registry in the names of kelp's own images. It does not exist.
const PackagedRegistry = "kelp.local"

// Image is an imported image.
type Image struct {
	// Name is complete, such as docker.io/library/shop:1.4.
	Name string `json:"name"`
	// Manifests are those that the servers store. The name refers to the first one. An index can list
	// more platforms than its archive contained.
	Manifests []Manifest `json:"manifests"`
	Size      int64      `json:"size"` // of all blobs, in bytes
	Imported  time.Time  `json:"imported"`
}

// Manifest is the manifest of one platform, or an index.
type Manifest struct {
	MediaType string        `json:"mediaType"`
	Digest    digest.Digest `json:"digest"`
	Size      int64         `json:"size"`
	Platform  string        `json:"platform,omitempty"` // such as linux/amd64; empty for an index
}

// Descriptor returns the manifest as a blob.
func (m Manifest) Descriptor() ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: m.MediaType, Digest: m.Digest, Size: m.Size}
}

// Target returns what the name refers to.
func (i Image) Target() ocispec.Descriptor { return i.Manifests[0].Descriptor() }

// Pinned returns the name with the digest in place of the tag.
func (i Image) Pinned() string { return i.Repository() + "@" + i.Target().Digest.String() }

// Platforms returns the platforms that the servers store.
func (i Image) Platforms() []string {
	var list []string
	for _, m := range i.Manifests {
		if m.Platform != "" {
			list = append(list, m.Platform)
		}
	}
	return list
}

// RunsOn reports whether a machine that accepts these platforms can run the image.
func (i Image) RunsOn(machine platforms.Matcher) bool {
	return slices.ContainsFunc(i.Platforms(), func(text string) bool {
		p, err := platforms.Parse(text)
		return err == nil && machine.Match(p)
	})
}

// Lacks returns those architectures, such as arm64, that cannot run the image.
func (i Image) Lacks(architectures []string) []string {
	return slices.DeleteFunc(slices.Clone(architectures), func(architecture string) bool {
		return i.RunsOn(platforms.Only(ocispec.Platform{OS: "linux", Architecture: architecture}))
	})
}

// Repository returns the name without its tag or digest.
func (i Image) Repository() string {
	if named, err := reference.ParseNamed(i.Name); err == nil {
		return named.Name()
	}
	return i.Name
}

// Match is the image for a reference.
type Match struct {
	Image
	// Offline is set if no server has confirmed that the name still refers to it.
	Offline bool
}
