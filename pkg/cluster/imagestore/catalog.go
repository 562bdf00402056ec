package imagestore

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

const (
	// document is the name of the catalog in the cluster state.
	document = "images"
	// maxCatalog is the size limit of the catalog in bytes. etcd accepts 1.5 MB.
	maxCatalog = 1 << 20
)

// Catalog lists the imported images.
type Catalog struct {
	// Changes counts imports and deletions. It decreases only with a restore.
	Changes int64            `json:"changes"`
	Images  []imported.Image `json:"images"` // sorted by name
}

// Find returns the image that a pod means with a reference. As in containerd, a digest overrides
// the tag. The name of the result is the complete reference.
func (c Catalog) Find(ref string) (imported.Image, bool) {
	named, err := reference.ParseDockerRef(ref)
	if err != nil {
		return imported.Image{}, false
	}
	pinned, byDigest := named.(reference.Digested)
	for _, image := range c.Images {
		if image.Name == named.String() {
			return image, true
		}
		if !byDigest {
			continue
		}
		at := slices.IndexFunc(image.Manifests, func(m imported.Manifest) bool { return m.Digest == pinned.Digest() })
		if at < 0 || image.Repository() != named.Name() {
			continue
		}
		image.Name, image.Manifests = named.String(), image.Manifests[at:]
		if image.Manifests[0].Platform != "" {
			image.Manifests = image.Manifests[:1]
		}
		return image, true
	}
	return imported.Image{}, false
}

// add adds images, and replaces those with their names.
func (c *Catalog) add(images []imported.Image) error {
	for _, image := range images {
		c.Images = append(slices.DeleteFunc(c.Images, func(old imported.Image) bool { return old.Name == image.Name }), image)
	}
	slices.SortFunc(c.Images, func(a, b imported.Image) int { return strings.Compare(a.Name, b.Name) })
	c.Changes++
	if text, err := json.Marshal(c); err != nil || len(text) > maxCatalog {
		return fmt.Errorf("the cluster cannot store %d names of images: delete some with kelp image delete", len(c.Images))
	}
	return nil
}

// remove removes the images with these names, or none if one of them does not exist.
func (c *Catalog) remove(names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(c.Images, func(i imported.Image) bool { return i.Name == name }) {
			return fmt.Errorf("image %s is not imported: kelp image list shows the names", name)
		}
	}
	c.Images = slices.DeleteFunc(c.Images, func(i imported.Image) bool { return slices.Contains(names, i.Name) })
	c.Changes++
	return nil
}

// fullName returns the complete form of a name, as containerd uses it.
func fullName(name string) (string, error) {
	named, err := reference.ParseDockerRef(name)
	if err != nil {
		return "", fmt.Errorf("%q is not a valid image name: %w", name, err)
	}
	if reference.Domain(named) == imported.PackagedRegistry {
		return "", fmt.Errorf("the name %s is reserved for the images in the kelp binary", named)
	}
	return named.String(), nil
}
