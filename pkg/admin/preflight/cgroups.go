package preflight

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Cgroups describes the control groups of the host.
type Cgroups struct {
	Unified     bool     // version 2
	Controllers []string // available ones
	ReadOnly    bool     // of version 2, as in a container that is not privileged
	// BootFile has the kernel command line on a Raspberry Pi, and is "" on other machines.
	BootFile string
}

// observeCgroups reads the controllers below root, the usual mount point.
func observeCgroups(root string) Cgroups {
	var st unix.Statfs_t
	if unix.Statfs(root, &st) == nil && st.Type == unix.CGROUP2_SUPER_MAGIC {
		controllers := strings.Fields(readText(root, "cgroup.controllers")) // none on an error
		return Cgroups{Unified: true, Controllers: controllers, ReadOnly: st.Flags&unix.ST_RDONLY != 0, BootFile: findBootFile()}
	}
	mounts, _ := mountinfo.GetMounts(nil) // none on an error
	return Cgroups{Controllers: mountedControllers(mounts), BootFile: findBootFile()}
}

// findBootFile prefers the newer path, because the file at the older one then has only a note.
func findBootFile() string {
	for _, file := range []string{"/boot/firmware/cmdline.txt", "/boot/cmdline.txt"} {
		if strings.Contains(readText(file), "root=") {
			return file
		}
	}
	return ""
}

// memoryRemedy says how to enable the memory controller.
func (c Cgroups) memoryRemedy() string {
	const arguments = "cgroup_enable=memory cgroup_memory=1"
	if c.BootFile == "" {
		return "add " + arguments + " to the kernel command line, or mount /sys/fs/cgroup"
	}
	return `run sed -i '1s/\s*$/ ` + arguments + "/' " + c.BootFile + " and reboot"
}

// mountedControllers returns the mounted controllers of version 1, which are options of their file
// systems.
func mountedControllers(mounts []*mountinfo.Info) []string {
	var found []string
	for _, m := range mounts {
		if m.FSType == "cgroup" {
			found = append(found, strings.Split(m.VFSOptions, ",")...)
		}
	}
	return found
}

// requiredControllers are those without which the kubelet exits.
var requiredControllers = []string{"cpu", "cpuset", "memory", "pids"}

func checkCgroups(c Cgroups) []Finding {
	const check = "cgroups"
	var missing []string
	for _, name := range requiredControllers {
		if !slices.Contains(c.Controllers, name) {
			missing = append(missing, name)
		}
	}
	switch {
	case c.ReadOnly:
		return []Finding{failure(check, "/sys/fs/cgroup is read-only", "run the container with --privileged")}
	case len(missing) > 0 && slices.Contains(missing, "memory"):
		return []Finding{failure(check, "missing cgroup controllers: "+strings.Join(missing, ", "), c.memoryRemedy())}
	case len(missing) > 0:
		return []Finding{failure(check, "missing cgroup controllers: "+strings.Join(missing, ", "), "mount /sys/fs/cgroup, or use a kernel with these controllers")}
	case !c.Unified:
		return []Finding{warning(check, "cgroup v1 is deprecated in Kubernetes", "boot with systemd.unified_cgroup_hierarchy=1")}
	}
	return []Finding{good(check, fmt.Sprintf("cgroup v2 with %s", strings.Join(requiredControllers, ", ")))}
}
