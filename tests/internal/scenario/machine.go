package scenario

import (
	"fmt"
	"testing"
)

// MountDisk mounts a new disk on dir and returns its device number, MAJOR:MINOR.
func (s *Server) MountDisk(t *testing.T, dir, size string) string {
	t.Helper()
	return s.MustShell(t, fmt.Sprintf(`truncate -s %[2]s /var/lib/kubelet/disk
mkfs.ext4 -q -m 0 /var/lib/kubelet/disk
(umask 077; mkdir -p %[1]s)
mount -o loop /var/lib/kubelet/disk %[1]s
chmod 700 %[1]s
mountpoint -d %[1]s`, dir, size))
}

// BackUpMachine writes what a backup of the machine has, without images and other disks, to an archive.
// kelp must be stopped or paused.
func (s *Server) BackUpMachine(t *testing.T, archive string) {
	t.Helper()
	s.MustShell(t, "tar -C / --one-file-system --exclude=var/lib/kelp/agent/containerd --exclude=var/lib/kelp/bin --exclude=var/lib/kelp/images --exclude='*.tmp' -czf "+archive+" var/lib/kelp etc/kelp")
}

// RestoreMachine replaces the data and the configuration with an archive. kelp must be stopped.
func (s *Server) RestoreMachine(t *testing.T, archive string) {
	t.Helper()
	s.MustShell(t, "cd "+DataDir+"; mkdir -p agent; rm -rf server /etc/kelp; find agent -mindepth 1 -maxdepth 1 ! -name containerd -exec rm -rf {} +; tar -C / -xzf "+archive)
}

// ListRuntimeState lists everything in the running system that kelp could leave on a host.
const ListRuntimeState = `
cut -d' ' -f2,3 /proc/self/mounts | sort
ip -o link | awk '{sub(/@.*/, "", $2); print $2}' | sort
nft list ruleset | grep -E '^table' | sort
find /sys/fs/cgroup -type d \( -name 'kube*' -o -name 'cri-*' \) -prune | sort
ps -eo state=,comm= | awk '$1 != "Z" {print $2}' | grep -vE '^(ps|sort|sh|grep|awk|cut|find|systemd.*|\(sd-.*|dbus-daemon|kworker.*)$' | sort
ip rule | sort
ip netns | sort
`
