package limits

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	procsFile  = "cgroup.procs"
	// unified stands for the controller of the only hierarchy of cgroup v2.
	unified = "unified"
)

// required are the controllers in which every runtime creates a cgroup for a container.
var required = []string{unified, "cpu", "devices", "freezer", "memory", "pids"}

// optional are the controllers in which a container may never have had a cgroup.
var optional = []string{"blkio", "cpuacct", "cpuset", "hugetlb"}

// hierarchy is a mounted tree of cgroups.
type hierarchy struct {
	controller string // one of its controllers, and a required one if it has any
	dir        string // the mount point
	root       string // the cgroup at the mount point, as /proc shows it
}

func mountedHierarchies() ([]hierarchy, error) {
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(cgroupRoot))
	if err != nil {
		return nil, fmt.Errorf("list cgroup mounts: %w", err)
	}
	var list []hierarchy
	for _, m := range mounts {
		controller := controllerOf(m)
		if controller == "" {
			continue
		}
		list = slices.DeleteFunc(list, func(hidden hierarchy) bool { return hidden.dir == m.Mountpoint })
		if slices.Contains(strings.Split(m.Options, ","), "rw") {
			list = append(list, hierarchy{controller: controller, dir: m.Mountpoint, root: m.Root})
		}
	}
	return list, nil
}

// controllerOf returns "" for a mount that sets no limits of containers.
func controllerOf(m *mountinfo.Info) string {
	if m.FSType == "cgroup2" && m.Mountpoint == cgroupRoot {
		return unified
	}
	for _, controller := range slices.Concat(required, optional) {
		if m.FSType == "cgroup" && slices.Contains(strings.Split(m.VFSOptions, ","), controller) {
			return controller
		}
	}
	return ""
}
