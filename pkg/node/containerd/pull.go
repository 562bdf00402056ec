package containerd

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/containerd/log"
	"github.com/distribution/reference"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

const (
	// podAnnotation is an annotation that the kubelet adds to each pod. It passes those of the pod with
	// the request that precedes the start of a container, and not with others.
	podAnnotation = "kubernetes.io/config.source"
	// statusTimeout is how long that request waits for the pull of an imported image.
	statusTimeout = 10 * time.Second
	// importTimeout is how long it waits for archives. The kubelet gives a request two minutes.
	importTimeout = 90 * time.Second
)

// Upstream (containerd 2.4): the CRI plugin has no hook for pulls. Remove when containerd has one.
func init() {
	wrapCRIService("ImageServiceServer", func(ctx context.Context, images imageService) (imageService, error) {
		cluster, ok := ctx.Value(clusterImagesKey{}).(*clusterImages) // Run sets it
		if !ok {
			return nil, errors.New("the context of the CRI plugin lacks the images of the cluster")
		}
		return puller{images, cluster}, cluster.hosts.access.readPlugin(images)
	})
}

// puller is containerd's image service with kelp's rules for pulls.
type puller struct {
	imageService
	cluster *clusterImages
}

// ImageStatus treats an image of kelp image import as one that each node has: before a container
// starts, it gets the content that the name has now. So all pull policies work, also Never. If that
// fails or takes long, the image is absent, and the kubelet pulls it or asks again.
func (p puller) ImageStatus(ctx context.Context, r *cri.ImageStatusRequest) (*cri.ImageStatusResponse, error) {
	ref := r.GetImage().GetImage()
	if r.GetImage().GetAnnotations()[podAnnotation] == "" || strings.HasPrefix(ref, imported.PackagedRegistry+"/") {
		return p.imageService.ImageStatus(ctx, r)
	}
	if image := p.cluster.source.Peek(ctx, ref); image != nil {
		limited, cancel := context.WithTimeout(ctx, statusTimeout)
		defer cancel()
		if _, err := p.cluster.ensure(limited, p.imageService, image); err != nil {
			return &cri.ImageStatusResponse{}, nil
		}
	}
	p.awaitArchives(ctx, r.GetImage())
	return p.imageService.ImageStatus(ctx, r)
}

// awaitArchives keeps a pod from overtaking the import of its image, which would cost it a back-off, or
// give it the content of a registry.
func (p puller) awaitArchives(ctx context.Context, image *cri.ImageSpec) {
	if p.cluster.importPending == nil {
		return
	}
	_ = poll.Until(ctx, importTimeout, func(ctx context.Context) error { // then the pod goes on without it
		status, err := p.imageService.ImageStatus(ctx, &cri.ImageStatusRequest{Image: image})
		if err == nil && p.cluster.importPending(image.GetImage(), status.GetImage() != nil) {
			return errors.New("an archive is being imported")
		}
		return nil
	})
}

// PullImage pulls an image of kelp image import only from the servers. For others, it gives the
// credentials of the request only to the registry in the name of the image, not to its mirrors. If an
// image from an archive on this node cannot be pulled, it succeeds with that one. The kubelet pulls
// such an image if a pod has pulled the same content with a secret, under any name.
func (p puller) PullImage(ctx context.Context, r *cri.PullImageRequest) (*cri.PullImageResponse, error) {
	named, err := reference.ParseNormalizedNamed(r.GetImage().GetImage())
	if err != nil {
		return p.imageService.PullImage(ctx, r) // it reports the error
	}
	if r.GetAuth() != nil && r.Auth.ServerAddress == "" {
		r.Auth.ServerAddress = "https://" + apiHost(reference.Domain(named))
	}
	if reference.Domain(named) == imported.PackagedRegistry {
		if local := p.imported(ctx, r); local != nil {
			return local, nil
		}
	} else if image := p.cluster.source.Find(ctx, named.String()); image != nil {
		id, err := p.cluster.ensure(ctx, p.imageService, image)
		return &cri.PullImageResponse{ImageRef: id}, err
	}
	watched, hosts := attempts.WatchRegistries(ctx, p.cluster.hosts.proxy.hostBehind)
	pulled, err := p.imageService.PullImage(context.WithValue(watched, podLoginKey{}, r.GetAuth()), r)
	err = p.cluster.hosts.explainSkipped(reference.Domain(named), hosts.Explain(err))
	if err != nil {
		p.awaitArchives(ctx, r.GetImage())
		if local := p.imported(ctx, r); local != nil {
			log.G(ctx).WithError(err).WithField("name", named.String()).Warn("failed to pull image; using the imported one")
			return local, nil
		}
	}
	return pulled, err
}

// imported returns the image of the request if it is pinned, as those that kelp imports are, or nil.
func (p puller) imported(ctx context.Context, r *cri.PullImageRequest) *cri.PullImageResponse {
	status, err := p.imageService.ImageStatus(ctx, &cri.ImageStatusRequest{Image: r.GetImage()})
	if err != nil || !status.GetImage().GetPinned() {
		return nil
	}
	return &cri.PullImageResponse{ImageRef: status.GetImage().GetId()}
}
