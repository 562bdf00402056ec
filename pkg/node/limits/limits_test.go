package limits

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

// in returns the cgroups of a process with version 1.
func in(memory, freezer string) []procfs.Cgroup {
	return []procfs.Cgroup{
		{HierarchyID: 1, Controllers: []string{"memory"}, Path: memory},
		{HierarchyID: 2, Controllers: []string{"freezer"}, Path: freezer},
		{Path: "/"},
	}
}

func TestCgroupOfBothDrivers(t *testing.T) {
	for configured, want := range map[string]string{
		"/kubepods/pod1/abc": "/kubepods/pod1/abc",
		"kubepods-burstable-pod1_2.slice:cri-containerd:abc": "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1_2.slice/cri-containerd-abc.scope",
	} {
		if got := cgroupPath(configured); got != want {
			t.Errorf("%s is at %s, want %s", configured, got, want)
		}
	}
}

func TestContainerHasOnlyItsOwnProcesses(t *testing.T) {
	const shim = 5
	containers := []container{{id: "pause", pid: 10}, {id: "web", name: "web", pid: 20}, {id: "ended", name: "job", pid: 30}}
	all := []process{
		{pid: 10, parent: shim, mounts: "pause", cgroups: in("/", "/pause")},
		{pid: 20, parent: shim, mounts: "web", cgroups: in("/", "/web")},
		{pid: 21, parent: 20, mounts: "unshared", cgroups: in("/", "/")},
		{pid: 22, parent: shim, mounts: "web", cgroups: in("/", "/")},     // of kubectl exec
		{pid: 23, parent: 10, mounts: "web", cgroups: in("/", "/")},       // an orphan
		{pid: 24, parent: 10, mounts: "old", cgroups: in("/old", "/old")}, // an orphan of an unknown container
		{pid: 30, parent: 1, mounts: "host", cgroups: in("/", "/")},       // has got the ID of an ended container
		{pid: 40, parent: shim, mounts: "host", cgroups: in("/", "/")},    // runc
		{pid: 41, parent: 40, mounts: "host", cgroups: in("/", "/web")},   // is being placed by runc
		{pid: 50, parent: 1, mounts: "web", cgroups: in("/", "/")},        // an administrator's nsenter
	}
	var got [][]int
	for _, r := range findRunning(containers, all) {
		var pids []int
		for _, p := range r.processes {
			pids = append(pids, p.pid)
		}
		slices.Sort(pids)
		got = append(got, pids)
	}
	if want := [][]int{{10}, {20, 21, 22, 23}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("the containers have the processes %v, want %v", got, want)
	}
}

func TestPrivilegedContainerMayMoveItsProcesses(t *testing.T) {
	const own = "/kubepods/pod1/abc"
	for _, c := range []struct {
		memory, freezer  string
		admin, displaced bool
	}{
		{memory: own, freezer: own},
		{memory: own + "/init.scope", freezer: own},
		{memory: "/", freezer: own, displaced: true},
		{memory: "/other", freezer: "/other", displaced: true},
		{memory: "/", freezer: own, admin: true, displaced: true},
		{memory: "/kubepods", freezer: own, admin: true, displaced: true},
		{memory: "/kube", freezer: own, admin: true},
		{memory: "/", freezer: "/", admin: true},
	} {
		r := running{container: container{id: "abc", cgroup: own, admin: c.admin}}
		if got := r.displaced(process{cgroups: in(c.memory, c.freezer)}, hierarchy{controller: "memory", root: "/"}); got != c.displaced {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestOnlyRequiredCgroupCanBeLost(t *testing.T) {
	dir := t.TempDir()
	p := process{pid: 20, cgroups: []procfs.Cgroup{{HierarchyID: 1, Controllers: []string{"memory", "hugetlb"}, Path: "/"}}}
	r := running{container: container{id: "abc", cgroup: "/abc"}, processes: []process{p}}
	if moved, err := r.moveBack([]hierarchy{{controller: "hugetlb", dir: dir}}); len(moved) > 0 || err != nil {
		t.Errorf("without an optional cgroup: %v, %v", moved, err)
	}
	if _, err := r.moveBack([]hierarchy{{controller: "memory", dir: dir}}); err == nil || !strings.Contains(err.Error(), "removed") {
		t.Errorf("without a required cgroup: %v", err)
	}
	if _, err := os.Stat(filepath.Join(dir, "abc")); err == nil {
		t.Error("it has created a cgroup, which would have no limits")
	}
}

func TestContainerIsStoppedOnceADay(t *testing.T) {
	var s stops
	now := time.Now()
	got := []bool{
		s.allow(container{id: "first", name: "web"}, now),
		s.allow(container{id: "second", name: "web"}, now.Add(time.Hour)),
		s.allow(container{id: "third", name: "db"}, now.Add(time.Hour)),
		s.allow(container{id: "second", name: "web"}, now.Add(25*time.Hour)),
	}
	if want := []bool{true, false, true, true}; !slices.Equal(got, want) {
		t.Errorf("allowed %v, want %v", got, want)
	}
}
