package hostruntime

import (
	"fmt"
	"os/exec"
)

// CheckImport returns an error if kelp cannot import images into a runtime of the host. The CRI has
// no call for that.
func CheckImport(name string) error {
	switch name {
	case Containerd:
		return nil
	case CRIO:
		if _, err := exec.LookPath("podman"); err != nil {
			return fmt.Errorf("kelp imports its images into CRI-O with podman: install podman (%w)", err)
		}
		return nil
	}
	return fmt.Errorf("kelp cannot import its images into the container runtime %q: use containerd or CRI-O", name)
}
