package kubelet

import (
	"io/fs"
	"path"

	"github.com/google/cadvisor/lib/model"
	"k8s.io/klog/v2"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/kubelet/cadvisor"

	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/node/pids"
)

// limitProcesses adds the defaults that depend on the machine's limit of processes. The files are the merged
// configuration. It returns the limit of a pod, or 0 if the user or the profile has chosen that.
func (k *Kubelet) limitProcesses(root fs.FS, server *options.KubeletServer, files *kubeletv1beta1.KubeletConfiguration) (int64, error) {
	m, found := pids.ReadMachine(root, path.Dir(podsCgroup(server)))
	if !found || !server.CgroupsPerQOS {
		return 0, nil
	}
	reserveProcesses(server, m)
	set, err := Args(k.cfg, k.in)
	if err != nil {
		return 0, err
	}
	_, hasFlag := set.Get("pod-max-pids")
	_, hasAlias := set.Get("pod_max_pids")
	if hasFlag || hasAlias || files.PodPidsLimit != nil {
		return 0, nil
	}
	server.PodPidsLimit = m.PodLimit()
	files.PodPidsLimit = new(m.PodLimit())
	return m.PodLimit(), nil
}

// limitedMachine is cAdvisor with the memory that the cgroups around the pods allow. Upstream reads only /proc/meminfo,
// so in a container it would schedule too many pods, and the kernel would kill processes before any eviction.
type limitedMachine struct {
	cadvisor.Interface
	capacity uint64 // for the pods
	total    uint64 // for the root cgroup, from which the kubelet computes memory.available
}

// withMemoryLimit returns cAdvisor unchanged if the user's settings withhold more than the limit. They then already
// allow for it, and the kubelet would not start with less.
func withMemoryLimit(c cadvisor.Interface, root fs.FS, server *options.KubeletServer) cadvisor.Interface {
	capacity := memory.OfNode(root, path.Dir(podsCgroup(server)))
	withheld := amount(server.SystemReserved["memory"]) + amount(server.KubeReserved["memory"]) + amount(server.EvictionHard["memory.available"])
	if uint64(withheld) >= capacity {
		return c
	}
	return limitedMachine{Interface: c, capacity: capacity, total: memory.OfNode(root, "/")}
}

// MachineInfo returns the facts from which the kubelet computes the capacity of the Node.
func (m limitedMachine) MachineInfo(logger klog.Logger) (*model.MachineInfo, error) {
	info, err := m.Interface.MachineInfo(logger)
	if err != nil {
		return nil, err
	}
	limited := *info
	limited.MemoryCapacity = min(info.MemoryCapacity, m.capacity)
	return &limited, nil
}

// ContainerInfoV2 returns the samples of cgroups, with the limit of the root.
func (m limitedMachine) ContainerInfoV2(name string, opts model.RequestOptions) (map[string]model.ContainerInfo, error) {
	infos, err := m.Interface.ContainerInfoV2(name, opts)
	root, found := infos["/"]
	if !found || root.Spec.Memory.Limit <= m.total {
		return infos, err
	}
	root.Spec.Memory.Limit = m.total
	for _, sample := range root.Stats {
		if sample.Memory != nil { // the use can exceed memory.high, and the kubelet subtracts unsigned numbers
			root.Spec.Memory.Limit = max(root.Spec.Memory.Limit, sample.Memory.WorkingSet)
		}
	}
	infos["/"] = root
	return infos, err
}
