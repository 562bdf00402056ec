package images

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"
	"github.com/containerd/platforms"
	"github.com/distribution/reference"
)

const (
	// namespace is containerd's namespace for the CRI plugin.
	namespace = "k8s.io"

	// The CRI plugin lists only images with the first label. The kubelet does not remove
	// images with the second one.
	managedLabel, managed = "io.cri-containerd.image", "managed"
	pinnedLabel, pinned   = "io.cri-containerd.pinned", "pinned"
)

// containerd is the image store of a running containerd. Contexts must contain the namespace.
type containerd struct {
	client      *client.Client
	snapshotter string // "" if it is unknown

	// importing allows one import at a time: all use the same name for their index in
	// containerd, which returns an error for the second one.
	importing sync.Mutex
}

var _ store = (*containerd)(nil)

func dial(socket, snapshotter string) (store, error) {
	c, err := client.New(socket)
	if err != nil {
		return nil, fmt.Errorf("connect to containerd at %s: %w", socket, err)
	}
	return &containerd{client: c, snapshotter: snapshotter}, nil
}

// Close closes the connection.
func (c *containerd) Close() error { return c.client.Close() }

func (c *containerd) digests(ctx context.Context) (map[string]string, error) {
	list, err := c.client.ImageService().List(ctx)
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}
	have := make(map[string]string, len(list))
	for _, img := range list {
		have[img.Name] = img.Target.Digest.String()
	}
	return have, nil
}

func (c *containerd) load(ctx context.Context, r io.Reader) (map[string]string, error) {
	c.importing.Lock()
	defer c.importing.Unlock()
	// The lease protects the content from containerd's garbage collector until it has names.
	ctx, done, err := c.client.WithLease(ctx)
	if err != nil {
		return nil, fmt.Errorf("lease content: %w", err)
	}
	defer done(context.WithoutCancel(ctx)) //nolint:errcheck // leases expire
	list, err := c.client.Import(ctx, r,
		client.WithImageLabels(map[string]string{managedLabel: managed, pinnedLabel: pinned}),
		// An archive may contain only one of an image's platforms.
		client.WithSkipMissing(),
		client.WithImageRefTranslator(fullReference),
	)
	if err != nil {
		return nil, err
	}
	loaded := make(map[string]string, len(list))
	for _, img := range list {
		if err := c.nameByID(ctx, img); err != nil {
			return nil, fmt.Errorf("add name with ID to image %s: %w", img.Name, err)
		}
		loaded[img.Name] = img.Target.Digest.String()
	}
	return loaded, nil
}

// fullReference converts the name of an image in an OCI layout to the reference that the kubelet
// uses. It returns "" for a tag without a name, and then the image is not imported.
func fullReference(name string) string {
	if !strings.ContainsAny(name, "/:@") {
		return ""
	}
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return ""
	}
	return reference.TagNameOnly(named).String()
}

// nameByID adds a second name to the image, the digest of its configuration, which the kubelet
// uses. The CRI plugin adds it only to images without its label. The name is not pinned: when
// the reference moves to another image, the old one can be removed.
func (c *containerd) nameByID(ctx context.Context, img images.Image) error {
	config, err := img.Config(ctx, c.client.ContentStore(), platforms.Default())
	if err != nil {
		return fmt.Errorf("image is incomplete or not for platform %s: %w", platforms.DefaultString(), err)
	}
	byID := images.Image{Name: config.Digest.String(), Target: img.Target, Labels: map[string]string{managedLabel: managed}}
	_, err = c.client.ImageService().Create(ctx, byID)
	if errdefs.IsAlreadyExists(err) {
		return nil
	}
	return err
}

func (c *containerd) unpack(ctx context.Context, ref string) error {
	if c.snapshotter == "" {
		return nil // containerd unpacks the image for its first container
	}
	img, err := c.client.GetImage(ctx, ref)
	if err != nil {
		return fmt.Errorf("find image %s: %w", ref, err)
	}
	if err := img.Unpack(ctx, c.snapshotter); err != nil {
		return fmt.Errorf("unpack image %s: %w", ref, err)
	}
	return nil
}

func (c *containerd) unpin(ctx context.Context, refs []string) error {
	for _, ref := range refs {
		img, err := c.client.ImageService().Get(ctx, ref)
		if err == nil && img.Labels[pinnedLabel] == "" {
			continue
		}
		_, err = c.client.ImageService().Update(ctx, images.Image{Name: ref}, "labels."+pinnedLabel)
		if err != nil && !errdefs.IsNotFound(err) {
			return fmt.Errorf("unpin image %s: %w", ref, err)
		}
	}
	return nil
}
