package kubelet

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/google/cadvisor/lib/model"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/kubelet/cadvisor"
	"k8s.io/kubernetes/pkg/kubelet/cm"
)

// The CPU usage of a container needs two samples. cAdvisor takes the second one 10 to 20 s after the
// first, and until then the kubelet reports a usage of 0, also for all containers after a restart of
// kelp. kubectl top would be wrong, and a HorizontalPodAutoscaler could remove pods. So the second
// sample is taken when the kubelet reads the usage. Remove this when the kubelet reports such usage
// as unknown.

// minWindow is the shortest time between two samples for a CPU usage.
const minWindow = time.Second

// sampler is cAdvisor with two samples of each container.
type sampler struct {
	cadvisor.Interface
	now func() time.Time
}

// newCAdvisor returns cAdvisor with the settings of upstream's Run.
func newCAdvisor(ctx context.Context, server *options.KubeletServer) (cadvisor.Interface, error) {
	logger := klog.FromContext(ctx)
	roots := []string{cm.NodeAllocatableRoot(server.CgroupRoot, server.CgroupsPerQOS, server.CgroupDriver)}
	// Without the kubelet's own cgroup, only its metrics are missing.
	if own, err := cm.GetKubeletContainer(logger, server.KubeletCgroups); err == nil && own != "" {
		roots = append(roots, own)
	}
	for _, configured := range []string{server.RuntimeCgroups, server.SystemCgroups} {
		if configured != "" {
			roots = append(roots, configured)
		}
	}
	endpoint := server.ContainerRuntimeEndpoint
	c, err := cadvisor.New(logger, cadvisor.NewImageFsInfoProvider(endpoint), server.RootDirectory, roots,
		cadvisor.UsingLegacyCadvisorStats(endpoint), server.LocalStorageCapacityIsolation, false)
	if err != nil {
		return nil, fmt.Errorf("create cAdvisor: %w", err)
	}
	return &sampler{Interface: withMemoryLimit(c, os.DirFS("/"), server), now: time.Now}, nil
}

// ContainerInfoV2 returns the last samples of a container, or of all below it. Of these, it omits
// containers that cannot have two samples yet: the kubelet then uses what containerd knows.
func (s *sampler) ContainerInfoV2(name string, opts model.RequestOptions) (map[string]model.ContainerInfo, error) {
	infos, err := s.Interface.ContainerInfoV2(name, opts)
	if opts.Count < 2 {
		return infos, err
	}
	for id, info := range infos {
		n := len(info.Stats)
		if n == 0 || info.Stats[n-1].Timestamp.Sub(info.Stats[0].Timestamp) >= minWindow {
			continue
		}
		if s.now().Sub(info.Stats[n-1].Timestamp) < minWindow {
			if id != name {
				delete(infos, id)
			}
			continue
		}
		again := opts
		again.Recursive, again.MaxAge = false, new(time.Duration)
		if newer, err := s.Interface.ContainerInfoV2(id, again); err == nil { // otherwise it has just ended
			infos[id] = newer[id]
		}
	}
	return infos, err
}
