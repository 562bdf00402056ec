package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/namespaces"
	"github.com/containerd/log"
	specs "github.com/opencontainers/runtime-spec/specs-go"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// imageVolumesKey is the key of the imageVolumes in the context of containerd's plugins.
type imageVolumesKey struct{}

// Upstream (containerd 2.4): it mounts a directory of its own at each VOLUME of an image, also inside a claim, and
// deletes it with the container. It can only ignore all of them, which breaks containers with a read-only root.
// Remove when it skips those below a mount. TestVolumeFollowsDataDirectory fails without it.
func init() {
	wrapCRIService("RuntimeServiceServer", func(ctx context.Context, runtime cri.RuntimeServiceServer) (cri.RuntimeServiceServer, error) {
		v, ok := ctx.Value(imageVolumesKey{}).(imageVolumes) // Run sets it
		if !ok {
			return nil, errors.New("the context of the CRI plugin lacks the claims of pods")
		}
		if v.claimPaths == nil {
			return runtime, nil
		}
		v.RuntimeServiceServer = runtime
		return v, nil
	})
}

// imageVolumes is containerd's runtime service, except that no VOLUME of an image hides a part of a writable claim.
type imageVolumes struct {
	cri.RuntimeServiceServer
	socket     string
	claimPaths func(pod types.UID, container string) []string
}

// CreateContainer creates a container, and then removes such VOLUMEs from its specification. After an error, the
// kubelet does not start the container.
func (v imageVolumes) CreateContainer(ctx context.Context, r *cri.CreateContainerRequest) (*cri.CreateContainerResponse, error) {
	claims := v.claimPaths(types.UID(r.GetSandboxConfig().GetMetadata().GetUid()), r.GetConfig().GetMetadata().GetName())
	created, err := v.RuntimeServiceServer.CreateContainer(ctx, r)
	if err != nil || len(claims) == 0 {
		return created, err
	}
	if err := v.uncover(namespaces.WithNamespace(ctx, criNamespace), created.ContainerId, claims); err != nil {
		_, removal := v.RemoveContainer(context.WithoutCancel(ctx), &cri.RemoveContainerRequest{ContainerId: created.ContainerId})
		return nil, fmt.Errorf("keep the VOLUMEs of the image from hiding a claim: %w", errors.Join(err, removal))
	}
	return created, nil
}

func (v imageVolumes) uncover(ctx context.Context, id string, claims []string) error {
	runtime, err := client.New(v.socket)
	if err != nil {
		return fmt.Errorf("connect to containerd: %w", err)
	}
	defer runtime.Close()
	container, err := runtime.LoadContainer(ctx, id)
	if err != nil {
		return err
	}
	spec, err := container.Spec(ctx)
	if err != nil {
		return err
	}
	var kept []specs.Mount
	for _, m := range spec.Mounts {
		claim, inside, hides := hiddenClaim(m, spec.Mounts, id, claims)
		if !hides {
			kept = append(kept, m)
			continue
		}
		if err := prepareDirectory(claim.Source, inside, m.Source); err != nil { // many applications create it themselves
			log.G(ctx).WithError(err).WithField("path", m.Destination).Warn("failed to create directory of image volume in claim")
		}
	}
	if len(kept) == len(spec.Mounts) {
		return nil
	}
	spec.Mounts = kept
	return container.Update(ctx, client.UpdateContainerOpts(client.WithSpec(spec)))
}

// hiddenClaim reports whether a mount of a container is a VOLUME of its image, and the nearest mount of the pod
// above it is a claim. It returns that mount, and the path of the VOLUME inside it.
func hiddenClaim(m specs.Mount, all []specs.Mount, id string, claims []string) (claim specs.Mount, inside string, hides bool) {
	isImageVolume := func(m specs.Mount) bool { return strings.HasSuffix(path.Dir(m.Source), "/containers/"+id+"/volumes") }
	if !isImageVolume(m) {
		return claim, "", false
	}
	for _, outer := range all {
		rest, isAbove := strings.CutPrefix(path.Join("/", m.Destination), path.Join("/", outer.Destination)+"/")
		if isAbove && !isImageVolume(outer) && (inside == "" || len(rest) < len(inside)) {
			claim, inside = outer, rest
		}
	}
	isClaim := func(at string) bool { return path.Join("/", at) == path.Join("/", claim.Destination) }
	return claim, inside, inside != "" && slices.ContainsFunc(claims, isClaim)
}

// prepareDirectory gives a claim the directory of a VOLUME, with the owner and mode that it has in the image. That
// includes the empty mount point that an earlier container has left, to which only root can write.
func prepareDirectory(claim, inside, imageVolume string) error {
	model, err := os.Stat(imageVolume)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(claim) // pods can put links there
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.MkdirAll(inside, 0o755); err != nil {
		return err
	}
	dir, err := root.OpenFile(inside, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	_, err = dir.Readdirnames(1)
	isUntouched := errors.Is(err, io.EOF) && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() && info.Mode().Perm()&0o022 == 0
	if !isUntouched {
		return nil
	}
	owner := model.Sys().(*syscall.Stat_t)
	if err := dir.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
		return err
	}
	return dir.Chmod(model.Mode() & (fs.ModePerm | fs.ModeSetgid | fs.ModeSticky))
}
