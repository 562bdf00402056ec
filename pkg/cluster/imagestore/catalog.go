package imagestore

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/platforms"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

const (
	// document is the name of the catalog in the cluster state.
	document = "images"
	// maxCatalog is the size limit of the catalog in bytes. etcd accepts 1.5 MB.
	maxCatalog = 1 << 20
	// PackagedRegistry is the registry in the names of kelp's own images. It does not exist.
	PackagedRegistry = "kelp.local"
)

// Catalog lists the imported images.
type Catalog struct {
	// Changes counts imports and deletions. It decreases only with a restore.
	Changes int64   `json:"changes"`
	Images  []Image `json:"images"` // sorted by name
}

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

func (m Manifest) descriptor() ocispec.Descriptor {
	return ocispec.Descriptor{MediaType: m.MediaType, Digest: m.Digest, Size: m.Size}
}

// Target returns what the name refers to.
func (i Image) Target() ocispec.Descriptor { return i.Manifests[0].descriptor() }

// Pinned returns the name with the digest in place of the tag.
func (i Image) Pinned() string { return repository(i.Name) + "@" + i.Target().Digest.String() }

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

// Find returns the image that a pod means with a reference. As in containerd, a digest overrides
// the tag. The name of the result is the complete reference.
func (c Catalog) Find(ref string) (Image, bool) {
	named, err := reference.ParseDockerRef(ref)
	if err != nil {
		return Image{}, false
	}
	pinned, byDigest := named.(reference.Digested)
	for _, image := range c.Images {
		if image.Name == named.String() {
			return image, true
		}
		if !byDigest {
			continue
		}
		at := slices.IndexFunc(image.Manifests, func(m Manifest) bool { return m.Digest == pinned.Digest() })
		if at < 0 || repository(image.Name) != named.Name() {
			continue
		}
		image.Name, image.Manifests = named.String(), image.Manifests[at:]
		if image.Manifests[0].Platform != "" {
			image.Manifests = image.Manifests[:1]
		}
		return image, true
	}
	return Image{}, false
}

// add adds images, and replaces those with their names.
func (c *Catalog) add(images []Image) error {
	for _, image := range images {
		c.Images = append(slices.DeleteFunc(c.Images, func(old Image) bool { return old.Name == image.Name }), image)
	}
	slices.SortFunc(c.Images, func(a, b Image) int { return strings.Compare(a.Name, b.Name) })
	c.Changes++
	if text, err := json.Marshal(c); err != nil || len(text) > maxCatalog {
		return fmt.Errorf("the cluster cannot store %d names of images: delete some with kelp image delete", len(c.Images))
	}
	return nil
}

// remove removes the images with these names, or none if one of them does not exist.
func (c *Catalog) remove(names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(c.Images, func(i Image) bool { return i.Name == name }) {
			return fmt.Errorf("image %s is not imported: kelp image list shows the names", name)
		}
	}
	c.Images = slices.DeleteFunc(c.Images, func(i Image) bool { return slices.Contains(names, i.Name) })
	c.Changes++
	return nil
}

// fullName returns the complete form of a name, as containerd uses it.
func fullName(name string) (string, error) {
	named, err := reference.ParseDockerRef(name)
	if err != nil {
		return "", fmt.Errorf("%q is not a valid image name: %w", name, err)
	}
	if reference.Domain(named) == PackagedRegistry {
		return "", fmt.Errorf("the name %s is reserved for the images in the kelp binary", named)
	}
	return named.String(), nil
}

// repository returns a complete name without its tag or digest.
func repository(name string) string {
	if named, err := reference.ParseNamed(name); err == nil {
		return named.Name()
	}
	return name
}
