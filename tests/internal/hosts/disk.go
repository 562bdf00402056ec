package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// onDisk are directories on the real disk, because containerd cannot mount an overlay on an
// overlay.
var onDisk = map[string]string{"data": "/var/lib/kelp", "kubelet": "/var/lib/kubelet"}

// prepareScript runs early in each boot. It makes the cgroup controllers writable, which nspawn
// mounts read-only, and configures the network. A new network namespace has the IPv4 settings of the
// machine, on which Docker or a cluster may have changed them.
const prepareScript = `#!/bin/sh
set -eu
test -e /sys/fs/cgroup/cgroup.controllers || for dir in /sys/fs/cgroup/*/; do mount -o remount,bind,rw "$dir" || true; done
` + defaultIPv4 + `
ip link set lo up
ip link set host0 up
ip addr add %[1]s/24 dev host0
if [ -n "%[2]s" ]; then ip addr add "%[2]s/64" dev host0 nodad; else sysctl -qw net.ipv6.conf.host0.disable_ipv6=1; fi
if [ -n "%[3]s" ]; then
	ip route add default via %[3]s
	if [ -n "%[2]s" ]; then ip route add default via fd88::1; fi
fi
`

const prepareUnit = `[Unit]
Description=Prepare the test host
DefaultDependencies=no
After=local-fs-pre.target
Before=sysinit.target network-pre.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /etc/test-host
`

// prepareDisk creates the overlay over the root file system of the lab.
func (h *Host) prepareDisk() error {
	for _, dir := range []string{"upper", "work", "root", "data", "kubelet"} {
		if err := os.MkdirAll(filepath.Join(h.dir, dir), 0o755); err != nil {
			return fmt.Errorf("create disk of the host: %w", err)
		}
	}
	if err := hideMachine(filepath.Join(h.dir, "upper")); err != nil {
		return err
	}
	id, err := os.ReadFile("/proc/sys/kernel/random/uuid")
	if err != nil {
		return fmt.Errorf("create machine ID: %w", err)
	}
	gateway := Gateway
	if h.NoRoute {
		gateway = ""
	}
	for name, text := range map[string]string{
		"etc/machine-id":                       strings.ReplaceAll(string(id), "-", ""),
		"etc/hostname":                         h.Name + "\n",
		"etc/hosts":                            "127.0.0.1 localhost\n::1 localhost\n" + h.Address + " " + h.Name + "\n",
		"etc/fstab":                            "# none of the machine's disks\n",
		"etc/resolv.conf":                      "# offline: no name servers\n",
		"etc/tmpfiles.d/test-host.conf":        loopDevices(),
		"etc/test-host":                        fmt.Sprintf(prepareScript, h.Address, h.Address6, gateway),
		"etc/systemd/system/test-host.service": prepareUnit,
		"etc/systemd/journald.conf.d/test-host.conf": "[Journal]\nStorage=persistent\nRateLimitIntervalSec=0\n",
	} {
		path := filepath.Join(h.dir, "upper", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return fmt.Errorf("create disk of the host: %w", err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return fmt.Errorf("create disk of the host: %w", err)
		}
	}
	wants := filepath.Join(h.dir, "upper/etc/systemd/system/sysinit.target.requires")
	if err := os.MkdirAll(wants, 0o755); err != nil {
		return fmt.Errorf("enable test-host.service: %w", err)
	}
	if err := os.Symlink("../test-host.service", filepath.Join(wants, "test-host.service")); err != nil {
		return fmt.Errorf("enable test-host.service: %w", err)
	}
	return nil
}

// startNspawn boots the host. The overlay is mounted in a new mount namespace, so that the kernel
// unmounts it when the last process exits. The caller must hold h.mu, except for the first boot.
func (h *Host) startNspawn(log *os.File) error {
	version := "0"
	if unified() {
		version = "1"
	}
	mountDisk, disk, dirs := "", h.dir, onDisk
	if h.LoopDisk {
		mountDisk = mountLoopDisk
	}
	if h.Limits != nil {
		mountDisk, disk, dirs = mountSmallDisk, h.smallDisk(), onSmallDisk
		if err := h.limitCgroup(""); err != nil {
			return err
		}
	}
	script := joinCgroups + `exec nsenter --net=/run/netns/"$LAB" unshare -m sh -euc '
` + mountDisk + `mount -t overlay overlay -o "lowerdir=$ROOT,upperdir=$DISK/upper,workdir=$DISK/work" "$DISK/root"
exec systemd-nspawn "$@"' sh "$@"`
	args := []string{
		"-euc", script, "sh", "--boot", "--quiet", "--directory=" + filepath.Join(h.dir, "root"), "--machine=" + h.Name,
		"--capability=all", "--system-call-filter=@known", "--register=no", "--keep-unit", "--link-journal=no",
		"--network-bridge=" + bridge, "--bind=/dev/kmsg", "--console=pipe", "--timezone=off", "--resolv-conf=off",
	}
	for dir, path := range dirs {
		args = append(args, "--bind="+filepath.Join(disk, dir)+":"+path)
	}
	for path, machine := range h.Bind {
		args = append(args, "--bind-ro="+machine+":"+path)
	}
	for path, machine := range h.BindWritable {
		args = append(args, "--bind="+machine+":"+path)
	}
	cmd := exec.Command("sh", args...)
	cmd.Env = []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"LAB=" + h.lab.Name, "ROOT=" + h.lab.root, "DISK=" + h.dir, "CGROUPS=" + strings.Join(h.cgroups, " "), "MEMBER=",
		"SYSTEMD_NSPAWN_API_VFS_WRITABLE=yes", "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=" + version,
	}
	cmd.Stdout, cmd.Stderr = log, log
	if err := h.lab.parent.Start(cmd); err != nil {
		return fmt.Errorf("start systemd-nspawn: %w", err)
	}
	h.nspawn = cmd
	h.boots++
	return nil
}
