package hosts

import "path/filepath"

// Freeze stops or continues all processes of the host. Its kernel still answers, as with a hung disk.
// With cgroup v1, a frozen host cannot be stopped.
func (h *Host) Freeze(frozen bool) error {
	if unified() {
		state := "0"
		if frozen {
			state = "1"
		}
		return setLimit(filepath.Join(h.cgroups[0], "cgroup.freeze"), state)
	}
	state := "THAWED"
	if frozen {
		state = "FROZEN"
	}
	return setLimit(filepath.Join(cgroupRoot, "freezer", h.lab.Name, h.Name, "freezer.state"), state)
}
