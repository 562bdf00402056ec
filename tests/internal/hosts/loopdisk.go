package hosts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// loopDiskSize is the size of a loop disk. Its file is sparse.
const loopDiskSize = "16G"

// The request FS_IOC_SHUTDOWN of ext4, and its flag to write neither data nor the journal.
const (
	ioctlShutdown      = 0x8004587d
	shutdownNoLogFlush = 2
)

// mountLoopDisk is the script that puts the loop disk in the place of the host's directories. The kernel
// releases the loop device with the mount namespace, also if the test is killed.
const mountLoopDisk = `mount -o loop,noinit_itable "$DISK/disk" "$DISK"
`

func (h *Host) hasLoopDevice() bool { return h.LoopDisk || h.Limits != nil }

// loopFile returns the file behind the loop device.
func (h *Host) loopFile() string { return filepath.Join(h.dir, "disk") }

// createLoopDisk creates a file system with a copy of the host's directories.
func (h *Host) createLoopDisk(ctx context.Context) error {
	draft := h.dir + ".disk"
	err := run(ctx, "mke2fs", "-q", "-t", "ext4", "-E", "lazy_journal_init=1", "-d", h.dir, draft, loopDiskSize)
	if err != nil {
		return err
	}
	return os.Rename(draft, h.loopFile())
}

// inside returns a path of the running host as the machine can open it.
func (h *Host) inside(path string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return fmt.Sprintf("/proc/%d/root%s", h.leader, path)
}

// cutLoopDisk ends all writes to the loop device at one moment. Its file is then what a copy in that
// moment would be: it lacks all that was only in memory. A real copy takes so long that it would mix
// earlier and later writes. The network goes first, so that other hosts do not hear of the errors.
func (h *Host) cutLoopDisk(ctx context.Context) error {
	disk, err := os.Open(h.inside(onDisk["data"]))
	if err != nil {
		return err
	}
	defer func() { _ = disk.Close() }()
	if err := h.checkOnLoopDisk(ctx, disk); err != nil {
		return err
	}
	if err := h.lab.Disconnect(ctx, h); err != nil {
		return err
	}
	return unix.IoctlSetPointerInt(int(disk.Fd()), ioctlShutdown, shutdownNoLogFlush)
}

// checkOnLoopDisk keeps cutLoopDisk from shutting down another file system, such as that of the machine.
func (h *Host) checkOnLoopDisk(ctx context.Context, dir *os.File) error {
	device, err := h.loopDevice(ctx)
	if err != nil {
		return err
	}
	var got, want unix.Stat_t
	if err := errors.Join(unix.Fstat(int(dir.Fd()), &got), unix.Stat(device, &want)); err != nil {
		return fmt.Errorf("find loop device of the host: %w", err)
	}
	if got.Dev != want.Rdev {
		return fmt.Errorf("%s is not on %s", dir.Name(), device)
	}
	return nil
}

// loopDevice returns the path of the host's loop device, or "" if it has none.
func (h *Host) loopDevice(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "losetup", "--noheadings", "--output=NAME", "--associated", h.loopFile()).Output()
	if err != nil {
		return "", fmt.Errorf("list loop devices: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// awaitLoopRelease waits until the kernel has released the loop device of a host without processes.
func (h *Host) awaitLoopRelease(ctx context.Context) error {
	if !h.hasLoopDevice() {
		return nil
	}
	return until(ctx, func(ctx context.Context) error {
		device, err := h.loopDevice(ctx)
		if device != "" {
			return fmt.Errorf("%s is still in use", device)
		}
		return err
	})
}
