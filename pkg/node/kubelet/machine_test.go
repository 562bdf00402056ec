package kubelet

import (
	"testing"
	"testing/fstest"

	"github.com/google/cadvisor/lib/model"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/kubelet/cadvisor"

	"github.com/kelp-project/kelp/pkg/config"
)

// limitedContainer has 3000 processes and 1 GiB, on a machine with 10000 processes and 8 GiB.
var limitedContainer = fstest.MapFS{
	"proc/meminfo":                     {Data: []byte("MemTotal: 8388608 kB\n")},
	"proc/sys/kernel/pid_max":          {Data: []byte("10000\n")},
	"sys/fs/cgroup/cgroup.controllers": {},
	"sys/fs/cgroup/pids.max":           {Data: []byte("3000\n")},
	"sys/fs/cgroup/memory.max":         {Data: []byte("1073741824\n")},
}

func TestProcessLimitsKeepWhatTheUserHasChosen(t *testing.T) {
	t.Parallel()
	const enforced = "enforceNodeAllocatable: [pods, system-reserved]\nsystemReservedCgroup: /system.slice\n"
	for name, c := range map[string]struct {
		dropIn, arg  string
		hardened     bool
		pod          int64
		system, kube string
	}{
		"default":              {pod: 1500, system: "7750"},
		"drop-in":              {dropIn: "podPidsLimit: 2000\n", pod: 2000, system: "7750"},
		"unlimited":            {dropIn: "podPidsLimit: -1\n", pod: -1, system: "7750"},
		"zero":                 {dropIn: "podPidsLimit: 0\n", system: "7750"},
		"argument":             {arg: "pod-max-pids=-1", pod: -1, system: "7750"},
		"hardened":             {hardened: true, pod: 4096, system: "7750"},
		"other reservation":    {arg: "system-reserved=cpu=1", pod: 1500, system: "7750"},
		"own reservation":      {dropIn: "kubeReserved: {pid: \"100\"}\n", pod: 1500, system: "7000", kube: "100"},
		"reservation for all":  {arg: "system-reserved=pid=8000", pod: 1500, system: "8000"},
		"enforced reservation": {dropIn: enforced, pod: 1500, kube: "7750"},
	} {
		cfg := single()
		if c.arg != "" {
			cfg.Args.Kubelet = []string{c.arg}
		}
		if c.hardened {
			cfg.Profile = config.ProfileHardened
		}
		server, files, err := Server(cfg, inputs(), []DropIn{{Path: "a.conf", Data: []byte(head + c.dropIn)}})
		if err != nil {
			t.Fatal(name, err)
		}
		chosen, err := New(cfg, inputs()).limitProcesses(limitedContainer, server, files)
		if err != nil || server.PodPidsLimit != c.pod || (chosen != 0) != (c.pod == 1500) {
			t.Errorf("%s: the limit is %d, kelp has chosen %d: %v", name, server.PodPidsLimit, chosen, err)
		}
		if server.SystemReserved["pid"] != c.system || server.KubeReserved["pid"] != c.kube {
			t.Errorf("%s: the reservations are %v and %v", name, server.SystemReserved, server.KubeReserved)
		}
	}
}

// largeMachine is cAdvisor on a machine with 8 GiB.
type largeMachine struct{ cadvisor.Interface }

func (largeMachine) MachineInfo(klog.Logger) (*model.MachineInfo, error) {
	return &model.MachineInfo{MemoryCapacity: 8 << 30}, nil
}

func (largeMachine) ContainerInfoV2(name string, _ model.RequestOptions) (map[string]model.ContainerInfo, error) {
	var info model.ContainerInfo
	info.Spec.Memory.Limit = 8 << 30
	return map[string]model.ContainerInfo{name: info}, nil
}

func TestNodeHasTheMemoryOfItsContainer(t *testing.T) {
	t.Parallel()
	for reserved, want := range map[string]uint64{"100Mi": 1 << 30, "7Gi": 8 << 30} {
		server := &options.KubeletServer{}
		server.SystemReserved = map[string]string{"memory": reserved}
		c := withMemoryLimit(largeMachine{}, limitedContainer, server)
		machine, _ := c.MachineInfo(klog.Background())
		infos, _ := c.ContainerInfoV2("/", model.RequestOptions{})
		if machine.MemoryCapacity != want || infos["/"].Spec.Memory.Limit != want {
			t.Errorf("with %s reserved: the capacity is %d and the limit %d, want %d", reserved, machine.MemoryCapacity, infos["/"].Spec.Memory.Limit, want)
		}
	}
}
