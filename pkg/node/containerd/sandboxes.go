package containerd

import (
	"context"
	"errors"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// keepSandboxesKey is the key of Containerd.keepsSandboxes in the context of containerd's plugins.
type keepSandboxesKey struct{}

// Upstream (containerd 2.4): the CRI plugin has no hook for the stop of a sandbox. Remove when the kubelet leaves
// sandboxes to a shutdown.
func init() {
	wrapCRIService("RuntimeServiceServer", func(ctx context.Context, runtime cri.RuntimeServiceServer) (cri.RuntimeServiceServer, error) {
		keeps, ok := ctx.Value(keepSandboxesKey{}).(*atomic.Pointer[keptSandboxes]) // Run sets it
		if !ok {
			return nil, errors.New("the context of the CRI plugin lacks the kept sandboxes")
		}
		return sandboxKeeper{runtime, keeps}, nil
	})
}

// keptSandboxes are the sandboxes of all pods but some.
type keptSandboxes struct{ except sets.Set[types.UID] }

// KeepSandboxes leaves the sandboxes of stopped pods and their networks in place until ctx ends. A shutdown of the
// machine removes them faster than containerd. The kubelet stops a sandbox again before it replaces it, so the
// exceptions must include all pods that do not start again.
func (c *Containerd) KeepSandboxes(ctx context.Context, except sets.Set[types.UID]) {
	c.keepsSandboxes.Store(&keptSandboxes{except})
	context.AfterFunc(ctx, func() { c.keepsSandboxes.Store(nil) })
}

// sandboxKeeper is containerd's runtime service with KeepSandboxes.
type sandboxKeeper struct {
	cri.RuntimeServiceServer
	keeps *atomic.Pointer[keptSandboxes]
}

// StopPodSandbox stops a sandbox, unless it is to be kept. It always stops a sandbox in which a container still runs,
// because that is how the kubelet kills a container that it has failed to stop.
func (k sandboxKeeper) StopPodSandbox(ctx context.Context, r *cri.StopPodSandboxRequest) (*cri.StopPodSandboxResponse, error) {
	if k.isKept(ctx, r.GetPodSandboxId()) && k.isEmpty(ctx, r.GetPodSandboxId()) {
		return &cri.StopPodSandboxResponse{}, nil
	}
	return k.RuntimeServiceServer.StopPodSandbox(ctx, r)
}

func (k sandboxKeeper) isKept(ctx context.Context, sandbox string) bool {
	kept := k.keeps.Load()
	if kept == nil {
		return false
	}
	list, err := k.ListPodSandbox(ctx, &cri.ListPodSandboxRequest{Filter: &cri.PodSandboxFilter{Id: sandbox}})
	if err != nil || len(list.Items) != 1 {
		return false
	}
	return !kept.except.Has(types.UID(list.Items[0].GetMetadata().GetUid()))
}

func (k sandboxKeeper) isEmpty(ctx context.Context, sandbox string) bool {
	list, err := k.ListContainers(ctx, &cri.ListContainersRequest{Filter: &cri.ContainerFilter{PodSandboxId: sandbox}})
	for _, c := range list.GetContainers() {
		if c.State != cri.ContainerState_CONTAINER_EXITED {
			return false
		}
	}
	return err == nil
}
