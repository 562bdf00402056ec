package preflight

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
	semver "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/tests/need"
)

func TestCheckKernel(t *testing.T) {
	t.Parallel()
	unsupported := errors.New("operation not supported")
	native := func(c *config.Config) { c.Containerd.Snapshotter = config.SnapshotterNative }
	for name, c := range map[string]struct {
		kernel Kernel
		change func(*config.Config)
		errors string
	}{
		"all features":                     {kernel: Kernel{Overlay: true, Links: map[string]error{"veth": nil, "vxlan": nil}}},
		"no overlay":                       {kernel: Kernel{}, errors: "overlayfs is not available: load the module overlay, or use --snapshotter=native, which needs more disk space"},
		"no overlayfs, native snapshotter": {kernel: Kernel{}, change: native},
		"no namespaces":                    {kernel: Kernel{Overlay: true, Namespace: unsupported}, errors: "cannot create network namespaces: operation not supported: run kelp with all capabilities, not in an unprivileged container"},
		"no vxlan":                         {kernel: Kernel{Overlay: true, Links: map[string]error{"veth": nil, "vxlan": unsupported}}, errors: "cannot create vxlan interfaces, which the network between nodes needs: operation not supported: load the module vxlan, or choose another --network"},
		"no veth":                          {kernel: Kernel{Overlay: true, Links: map[string]error{"veth": unsupported}}, errors: "cannot create veth interfaces, which pods need: operation not supported: load the module veth"},
	} {
		cfg := config.Default()
		if c.change != nil {
			c.change(&cfg)
		}
		found := checkKernel(cfg, c.kernel)
		if got := texts(found, Error); got != c.errors {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.errors)
		}
		if got := texts(found, Warning); got != "" {
			t.Errorf("%s: unexpected warnings\n%s", name, got)
		}
	}
}

func TestObserveKernelTriesInterfacesOfTheBackend(t *testing.T) {
	t.Parallel()
	for backend, want := range map[config.NetworkBackend]string{config.BackendVXLAN: "vxlan", config.BackendWireGuard: "wireguard"} {
		k := observeKernel(backend)
		if _, tried := k.Links[want]; !tried && k.Namespace == nil {
			t.Errorf("%s was not tried: %+v", want, k)
		}
		if before, after := links(t), links(t); before != after {
			t.Errorf("interfaces were left behind: %s, before %s", after, before)
		}
	}
	if k := observeKernel(config.BackendHostGW); len(k.Links) > 1 {
		t.Errorf("more was tried than host-gw needs: %+v", k)
	}
}

func links(t *testing.T) string {
	t.Helper()
	entries, err := os.ReadDir("/sys/class/net")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "try-") {
			names = append(names, e.Name())
		}
	}
	return strings.Join(names, " ")
}

func TestHasFilesystem(t *testing.T) {
	t.Parallel()
	list := filepath.Join(t.TempDir(), "filesystems")
	if err := os.WriteFile(list, []byte("nodev\tsysfs\n\text4\nnodev\toverlay\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"overlay": true, "ext4": true, "nodev": false, "over": false} {
		if got := hasFilesystem(list, name); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestCheckCgroups(t *testing.T) {
	t.Parallel()
	const v1 = `25 20 0:22 / /sys/fs/cgroup ro,nosuid - tmpfs tmpfs ro,mode=755
26 25 0:23 / /sys/fs/cgroup/cpu,cpuacct rw,nosuid shared:9 - cgroup cgroup rw,cpu,cpuacct
27 25 0:24 / /sys/fs/cgroup/memory rw,nosuid shared:10 - cgroup cgroup rw,memory
28 25 0:25 / /sys/fs/cgroup/pids rw - cgroup cgroup rw,pids
29 25 0:26 / /sys/fs/cgroup/cpuset rw - cgroup cgroup rw,cpuset
`
	controllersIn := func(table string) []string {
		mounts, err := mountinfo.GetMountsFromReader(strings.NewReader(table), nil)
		if err != nil {
			t.Fatal(err)
		}
		return mountedControllers(mounts)
	}
	for name, c := range map[string]struct {
		seen  Cgroups
		level issue.Level
		want  string
	}{
		"v2":              {Cgroups{Unified: true, Controllers: strings.Fields("cpuset cpu io memory hugetlb pids")}, Good, "cgroup v2 with cpu, cpuset, memory, pids"},
		"v1":              {Cgroups{Controllers: controllersIn(v1)}, Warning, "cgroup v1 is deprecated"},
		"Raspberry Pi":    {Cgroups{Unified: true, BootFile: "/boot/firmware/cmdline.txt"}, Error, "cgroup_memory=1/' /boot/firmware/cmdline.txt"},
		"no memory":       {Cgroups{Unified: true, Controllers: strings.Fields("cpuset cpu pids")}, Error, "missing cgroup controllers: memory: add cgroup_enable=memory"},
		"none":            {Cgroups{}, Error, "missing cgroup controllers: cpu, cpuset, memory, pids"},
		"v1, one missing": {Cgroups{Controllers: controllersIn(strings.ReplaceAll(v1, "rw,cpuset", "rw,blkio"))}, Error, "missing cgroup controllers: cpuset: mount /sys/fs/cgroup"},
	} {
		found := checkCgroups(c.seen)
		if got := texts(found, c.level); !strings.Contains(got, c.want) || len(found) != 1 {
			t.Errorf("%s: got %+v, want %s: %s", name, found, c.level, c.want)
		}
	}
	if seen := observeCgroups("/sys/fs/cgroup"); len(seen.Controllers) == 0 {
		t.Errorf("this machine has no controllers: %+v", seen)
	}
}

func TestCheckPacketFilters(t *testing.T) {
	t.Parallel()
	missing := &exec.Error{Name: "nft", Err: exec.ErrNotFound}
	for _, c := range []struct {
		filters PacketFilters
		level   issue.Level
		want    string
	}{
		{PacketFilters{}, Good, "kube-proxy will use nftables"},
		{PacketFilters{NFT: missing, IPTables: true}, Warning, "kube-proxy will use iptables, because nftables does not work: nft is not installed: install nftables: it is faster, and pods with network policies do not start without it"},
		{PacketFilters{Linux: semver.MajorMinor(5, 10)}, Error, "kube-proxy needs iptables, because Linux 5.10 is older than 5.13: install iptables"},
		{PacketFilters{NFT: errors.New("nft too old")}, Error, "neither nft nor iptables works: nft too old: install nftables"},
	} {
		if got := texts(checkPacketFilters(c.filters), c.level); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.filters, got, c.want)
		}
	}
}

// The main thread must not enter the other namespace, because /proc/net shows that of the main
// thread.
func TestTemporaryNamespaceDoesNotAffectTheProcess(t *testing.T) {
	need.Privileges(t)
	before, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	for range 200 {
		if err := inTemporaryNamespace(func() {}); err != nil {
			t.Fatal(err)
		}
	}
	if after, err := os.Readlink("/proc/self/ns/net"); err != nil || after != before {
		t.Errorf("the process is in %s, was in %s, %v", after, before, err)
	}
}
