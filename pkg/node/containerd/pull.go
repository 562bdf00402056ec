package containerd

import (
	"context"
	"fmt"
	"reflect"

	"github.com/containerd/containerd/v2/plugins"
	"github.com/containerd/log"
	"github.com/containerd/plugin"
	"github.com/containerd/plugin/registry"
	"github.com/distribution/reference"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// packagedRegistry is the registry in the names of kelp's own images. It does not exist.
const packagedRegistry = "kelp.local"

// Upstream (containerd 2.4): the CRI plugin has no hook for pulls, so its image service is replaced
// in its exported field. Remove when containerd has one. If the field is gone, the plugin fails, and
// so does every scenario.
func init() {
	registry.Graph(func(r *plugin.Registration) bool {
		if r.Type == plugins.GRPCPlugin && r.ID == "cri" {
			upstream := r.InitFn
			r.InitFn = func(ic *plugin.InitContext) (any, error) {
				service, err := upstream(ic)
				if err != nil {
					return nil, err
				}
				return service, wrapImageService(service)
			}
		}
		return false
	})
}

func wrapImageService(service any) error {
	if s := reflect.Indirect(reflect.ValueOf(service)); s.Kind() == reflect.Struct {
		if field := s.FieldByName("ImageServiceServer"); field.CanSet() {
			if images, ok := field.Interface().(cri.ImageServiceServer); ok {
				field.Set(reflect.ValueOf(puller{images}))
				return nil
			}
		}
	}
	return fmt.Errorf("find the image service of the CRI plugin in %T", service)
}

// puller is containerd's image service with kelp's rules for pulls.
type puller struct{ cri.ImageServiceServer }

// PullImage gives the credentials of the request only to the registry in the name of the image, not
// to its mirrors. If an image that kelp has imported cannot be pulled, it succeeds with that one. The
// kubelet pulls such an image if a pod has pulled the same content with a secret, under any name.
func (p puller) PullImage(ctx context.Context, r *cri.PullImageRequest) (*cri.PullImageResponse, error) {
	named, err := reference.ParseNormalizedNamed(r.GetImage().GetImage())
	if err != nil {
		return p.ImageServiceServer.PullImage(ctx, r) // it reports the error
	}
	if r.GetAuth() != nil && r.Auth.ServerAddress == "" {
		r.Auth.ServerAddress = "https://" + apiHost(reference.Domain(named))
	}
	if reference.Domain(named) == packagedRegistry {
		if local := p.imported(ctx, r); local != nil {
			return local, nil
		}
	}
	pulled, err := p.ImageServiceServer.PullImage(ctx, r)
	if err != nil {
		if local := p.imported(ctx, r); local != nil {
			log.G(ctx).WithError(err).WithField("name", named.String()).Warn("failed to pull image; using the imported one")
			return local, nil
		}
	}
	return pulled, err
}

// imported returns the image of the request if it is pinned, as those that kelp imports are, or nil.
func (p puller) imported(ctx context.Context, r *cri.PullImageRequest) *cri.PullImageResponse {
	status, err := p.ImageStatus(ctx, &cri.ImageStatusRequest{Image: r.GetImage()})
	if err != nil || !status.GetImage().GetPinned() {
		return nil
	}
	return &cri.PullImageResponse{ImageRef: status.GetImage().GetId()}
}
