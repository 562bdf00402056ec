package containerd

import (
	"context"
	"fmt"
	"slices"

	"github.com/containerd/containerd/v2/core/diff"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/plugins"
	"github.com/containerd/plugin"
	"github.com/containerd/plugin/registry"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// Upstream (containerd 2.4) records a layer as unpacked while its files are only in memory. Its
// setting sync_fs misses the transfer service, through which the kubelet and ctr pull. All of them
// end in the differ, so that syncs. Remove when the transfer service has such a setting.
func init() { replaceInit(plugins.DiffPlugin, "walking", withSync) }

type initFunc = func(*plugin.InitContext) (any, error)

// replaceInit replaces the function that creates one of containerd's plugins.
func replaceInit(kind plugin.Type, id string, replace func(upstream initFunc) initFunc) {
	registry.Graph(func(r *plugin.Registration) bool {
		if r.Type == kind && r.ID == id {
			r.InitFn = replace(r.InitFn)
		}
		return false
	})
}

func withSync(upstream initFunc) initFunc {
	return func(ic *plugin.InitContext) (any, error) {
		instance, err := upstream(ic)
		if err != nil {
			return nil, err
		}
		d, ok := instance.(differ)
		if !ok {
			return nil, fmt.Errorf("plugin is a %T, not a differ", instance)
		}
		return syncingDiffer{d}, nil
	}
}

type differ interface {
	diff.Comparer
	diff.Applier
}

// syncingDiffer writes each layer to the disk, whatever its caller asks for.
type syncingDiffer struct{ differ }

// Apply unpacks a layer, and returns when its files are on the disk.
func (d syncingDiffer) Apply(ctx context.Context, layer ocispec.Descriptor, mounts []mount.Mount, opts ...diff.ApplyOpt) (ocispec.Descriptor, error) {
	return d.differ.Apply(ctx, layer, mounts, append(slices.Clone(opts), diff.WithSyncFs(true))...)
}
