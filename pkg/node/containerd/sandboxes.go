package containerd

import (
	"context"
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/containerd/containerd/v2/plugins"
	"github.com/containerd/plugin"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// keepSandboxesKey is the key of Containerd.keepsSandboxes in the context of containerd's plugins.
type keepSandboxesKey struct{}

// Upstream (containerd 2.4): the CRI plugin has no hook for the stop of a sandbox, so its runtime service is
// replaced in its exported field. Remove when the kubelet leaves sandboxes to a shutdown. If the field is gone,
// the plugin fails, and so does every scenario.
func init() {
	replaceInit(plugins.GRPCPlugin, "cri", func(upstream initFunc) initFunc {
		return func(ic *plugin.InitContext) (any, error) {
			service, err := upstream(ic)
			if err != nil {
				return nil, err
			}
			keeps, _ := ic.Context.Value(keepSandboxesKey{}).(*atomic.Pointer[keptSandboxes]) // Run sets it
			return service, wrapRuntimeService(service, keeps)
		}
	})
}

func wrapRuntimeService(service any, keeps *atomic.Pointer[keptSandboxes]) error {
	if s := reflect.Indirect(reflect.ValueOf(service)); s.Kind() == reflect.Struct {
		if field := s.FieldByName("RuntimeServiceServer"); field.CanSet() {
			if runtime, ok := field.Interface().(cri.RuntimeServiceServer); ok && keeps != nil {
				field.Set(reflect.ValueOf(sandboxKeeper{runtime, keeps}))
				return nil
			}
		}
	}
	return fmt.Errorf("find the runtime service of the CRI plugin in %T", service)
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
