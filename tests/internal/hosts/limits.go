package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Limits are the size of a small machine. They last through reboots, and protect the real machine from
// a pod that takes all it can get.
type Limits struct {
	// Disk and Inodes are the size of one disk for the data directory, the kubelet's directory and the logs of pods.
	Disk, Inodes uint64
	// Memory and Processes are limits of the host's cgroup.
	Memory, Processes uint64
}

// onSmallDisk takes the place of onDisk for a host with limits.
var onSmallDisk = map[string]string{"data": onDisk["data"], "kubelet": onDisk["kubelet"], "pods": "/var/log/pods"}

// mountSmallDisk is like mountLoopDisk.
const mountSmallDisk = `mount -o loop,noinit_itable "$DISK/disk" "$DISK/small"
`

// smallDisk returns where mountSmallDisk mounts the disk.
func (h *Host) smallDisk() string { return filepath.Join(h.dir, "small") }

func (h *Host) createSmallDisk(ctx context.Context) error {
	if h.LoopDisk {
		return errors.New("a host cannot have both Limits and LoopDisk")
	}
	for dir := range onSmallDisk {
		if err := os.MkdirAll(filepath.Join(h.smallDisk(), dir), 0o755); err != nil {
			return fmt.Errorf("create disk of the host: %w", err)
		}
	}
	inodes, size := fmt.Sprint(h.Limits.Inodes), fmt.Sprintf("%dk", h.Limits.Disk>>10)
	return run(ctx, "mke2fs", "-q", "-t", "ext4", "-N", inodes, "-E", "lazy_journal_init=1", "-d", h.smallDisk(), h.loopFile(), size)
}

// limitFiles returns the limit for each file of the host's cgroup, or of a cgroup below it.
func (h *Host) limitFiles(below string) map[string]uint64 {
	cgroup := filepath.Join(h.lab.Name, h.Name, below)
	if unified() {
		return map[string]uint64{
			filepath.Join(cgroupRoot, cgroup, "memory.max"): h.Limits.Memory,
			filepath.Join(cgroupRoot, cgroup, "pids.max"):   h.Limits.Processes,
		}
	}
	return map[string]uint64{
		filepath.Join(cgroupRoot, "memory", cgroup, "memory.limit_in_bytes"): h.Limits.Memory,
		filepath.Join(cgroupRoot, "pids", cgroup, "pids.max"):                h.Limits.Processes,
	}
}

func (h *Host) limitCgroup(below string) error {
	for file, limit := range h.limitFiles(below) {
		if err := setLimit(file, fmt.Sprint(limit)); err != nil {
			return err
		}
	}
	return nil
}

// showLimits lets programs on a booting host read its limits. In version 2, they see only the cgroup
// payload, which systemd-nspawn creates.
func (h *Host) showLimits() error {
	if h.Limits == nil || !unified() {
		return nil
	}
	return h.limitCgroup("payload")
}

// CheckLimits returns an error unless the host has limits, and all are in force.
func (h *Host) CheckLimits() error {
	if h.Limits == nil {
		return fmt.Errorf("host %s has no limits", h.Name)
	}
	for file, want := range h.limitFiles("") {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if got := strings.TrimSpace(string(text)); got != strconv.FormatUint(want, 10) {
			return fmt.Errorf("%s is %s, want %d", file, got, want)
		}
	}
	for _, path := range onSmallDisk {
		var disk unix.Statfs_t
		if err := unix.Statfs(h.inside(path), &disk); err != nil {
			return fmt.Errorf("measure %s of host %s: %w", path, h.Name, err)
		}
		if disk.Blocks*uint64(disk.Bsize) > h.Limits.Disk {
			return fmt.Errorf("%s of host %s is not on its small disk", path, h.Name)
		}
	}
	return nil
}

// Room is what a disk has left, in percent.
type Room struct{ Space, Inodes int }

// Room measures the disk with the data directory. It starts no process on the host.
func (h *Host) Room() (Room, error) {
	var disk unix.Statfs_t
	if err := unix.Statfs(h.inside(onDisk["data"]), &disk); err != nil {
		return Room{}, fmt.Errorf("measure the disk of host %s: %w", h.Name, err)
	}
	return Room{Space: int(100 * disk.Bavail / disk.Blocks), Inodes: int(100 * disk.Ffree / disk.Files)}, nil
}
