package preflight

import (
	"errors"

	"golang.org/x/sys/unix"
)

// podSysctl is a setting that runc writes for each pod, below /proc.
const podSysctl = "sys/net/ipv4/ip_unprivileged_port_start"

// tryPodSysctls opens a kernel setting by its path, and as runc does. It writes nothing.
func tryPodSysctls() []Finding {
	return checkPodSysctls(openForWriting(unix.AT_FDCWD, "/proc/"+podSysctl), openInDetachedProc(podSysctl))
}

// checkPodSysctls reports a container that denies only the way in which runc opens kernel settings.
//
// Upstream (runc 1.3.3 and later): runc opens them in a detached mount of /proc. AppArmor takes that path for
// one in /sys, which the profiles of LXC deny. Remove this when no supported LXC has such a profile.
func checkPodSysctls(byPath, detached error) []Finding {
	if byPath != nil || !errors.Is(detached, unix.EACCES) {
		return nil
	}
	const cause = "the AppArmor profile of this container does not let runc change the kernel settings of pods, so no pod can start"
	const remedy = "on the host of the container, upgrade to lxc-pve 6.0.5-2 or Incus 6.19, or correct the profile; then restart the container"
	return []Finding{failure("security modules", cause, remedy)}
}

// openInDetachedProc returns nil if it cannot mount /proc, because runc then uses another way.
func openInDetachedProc(path string) error {
	system, err := unix.Fsopen("proc", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil
	}
	defer unix.Close(system)
	if err := unix.FsconfigCreate(system); err != nil {
		return nil
	}
	mount, err := unix.Fsmount(system, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_NODEV|unix.MOUNT_ATTR_NOEXEC|unix.MOUNT_ATTR_NOSUID)
	if err != nil {
		return nil
	}
	defer unix.Close(mount)
	return openForWriting(mount, path)
}

func openForWriting(dir int, path string) error {
	fd, err := unix.Openat(dir, path, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return unix.Close(fd)
}
