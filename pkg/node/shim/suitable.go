package shim

import (
	"slices"

	"github.com/opencontainers/runtime-spec/specs-go"
)

// needsRunc reports whether crun would create a container, but would not run it as runc does. If kelp has chosen
// crun, such a container gets runc.
func needsRunc(spec specs.Spec) bool {
	if spec.Process == nil || spec.Linux == nil {
		return false
	}
	// Upstream (containerd 2.4): when a container without its own PID namespace ends, the shim runs the runtime without
	// a time limit, and handles no other exit meanwhile. A crun that hangs would block all pods of the shim for ever.
	// Remove this when that call has a limit.
	hasOwnPIDs := slices.Contains(spec.Linux.Namespaces, specs.LinuxNamespace{Type: specs.PIDNamespace})
	// Upstream (crun 1.21, containerd 2.4): Debian 13 has an AppArmor profile for crun. For a container that may gain no
	// privileges, crun combines that profile with the container's. containerd's profile does not allow signals to that
	// combination, so the processes of a database cannot signal each other. Remove this when that is corrected.
	// TestVirtualMachineWithCgroupV2 fails without it.
	getsWrongProfile := spec.Process.ApparmorProfile != "" && spec.Process.NoNewPrivileges
	// Upstream (crun 1.21): in a user namespace, crun gives the host's /dev/null to the root of the container, and some
	// versions apply no AppArmor profile. Remove this when both are corrected. TestNewInstallationUsesCrun fails without it.
	hasUserNamespace := slices.ContainsFunc(spec.Linux.Namespaces, func(n specs.LinuxNamespace) bool { return n.Type == specs.UserNamespace })
	return !hasOwnPIDs || getsWrongProfile || hasUserNamespace
}
