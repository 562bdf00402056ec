package limits

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/prometheus/procfs"
)

// exiting is the kernel's flag PF_EXITING. With cgroup v1, /proc shows such a process in the root cgroups.
const exiting = 0x4

// process is a process that runs.
type process struct {
	pid     int
	parent  int
	mounts  string // identifies its mount namespace
	cgroups []procfs.Cgroup
}

// readProcesses returns the processes of the machine, without those that are ending.
func readProcesses() ([]process, error) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	var list []process
	for _, p := range all {
		mounts, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/mnt", p.PID))
		if err != nil {
			continue
		}
		cgroups, err := p.Cgroups()
		if err != nil {
			continue
		}
		stat, err := p.Stat() // It comes last, to show that the process ran during the other reads.
		if err == nil && stat.Flags&exiting == 0 {
			list = append(list, process{pid: p.PID, parent: stat.PPID, mounts: mounts, cgroups: cgroups})
		}
	}
	return list, nil
}

// cgroupIn returns the cgroup of the process in a hierarchy, or "".
func (p process) cgroupIn(h hierarchy) string {
	for _, c := range p.cgroups {
		if slices.Contains(c.Controllers, h.controller) || c.HierarchyID == 0 && h.controller == unified {
			return c.Path
		}
	}
	return ""
}

// partlyIn reports whether the process is in the container's cgroup in at least one hierarchy.
func (p process) partlyIn(c container) bool {
	return slices.ContainsFunc(p.cgroups, func(cgroup procfs.Cgroup) bool { return c.owns(cgroup.Path) })
}

func (p process) hasRootOf(c container) bool {
	actual, err := os.Stat(fmt.Sprintf("/proc/%d/root", p.pid))
	if err != nil {
		return false
	}
	wanted, err := os.Stat(filepath.Join(c.bundle, "rootfs"))
	return err == nil && os.SameFile(actual, wanted)
}

// running is a container with its processes.
type running struct {
	container
	first     process
	processes []process // with the first one
}

// findRunning returns the containers whose first process runs.
func findRunning(containers []container, all []process) []*running {
	byShim := map[int][]*running{}
	var list []*running
	for _, c := range containers {
		i := slices.IndexFunc(all, func(p process) bool { return p.pid == c.pid })
		if i < 0 || !all[i].partlyIn(c) && !all[i].hasRootOf(c) {
			continue
		}
		r := &running{container: c, first: all[i]}
		byShim[r.first.parent] = append(byShim[r.first.parent], r)
		list = append(list, r)
	}
	children := tree{}
	for _, p := range all {
		children[p.parent] = append(children[p.parent], p)
	}
	for shim, candidates := range byShim {
		children.assign(shim, nil, candidates)
	}
	return list
}

// tree has the children of each process.
type tree map[int][]process

// assign adds the descendants of a process to their containers. A shim adopts all that containers leave
// behind, and the commands of kubectl exec. Its other children are calls of runc, which are still
// placing their own children.
func (t tree) assign(parent int, inherited *running, candidates []*running) {
	children := t[parent]
	delete(t, parent) // A reused process ID could make a cycle.
	for _, p := range children {
		owner := ownerOf(p, inherited, candidates)
		if owner != nil {
			owner.processes = append(owner.processes, p)
			t.assign(p.pid, owner, candidates)
		}
	}
}

// ownerOf returns the container of a process whose parent belongs to inherited, or nil.
func ownerOf(p process, inherited *running, candidates []*running) *running {
	// If the containers of a pod share their processes, its sandbox adopts the orphans of all of them.
	if inherited != nil && inherited.name != "" {
		return inherited
	}
	i := slices.IndexFunc(candidates, func(r *running) bool { return p.partlyIn(r.container) })
	if i < 0 {
		// A privileged container can have entered the mount namespace of the host.
		i = slices.IndexFunc(candidates, func(r *running) bool { return p.pid == r.pid || !r.admin && p.mounts == r.first.mounts })
	}
	if i < 0 {
		return nil
	}
	return candidates[i]
}
