// Package limits keeps the processes of containers in their cgroups.
//
// With cgroup v1, systemd can move them to the root of each hierarchy when it executes itself again, as
// it does after an update of systemd or libc. They then have no limits, can open all devices, and are
// invisible to runc. A Keeper moves them back. If a cgroup no longer exists, the Keeper stops the
// container, and the kubelet applies the pod's restart policy.
//
// It reads only the bundles of containers and /proc, so it also works before containerd starts, and
// with the shims of earlier releases.
package limits
