package hosts

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// sectorSize is the unit of the kernel's statistics, for all devices.
const sectorSize = 512

// LimitWrites limits the write requests per second to the LoopDisk of the host. With cgroup v1, it
// applies only to the cgroups that exist.
func (h *Host) LimitWrites(ctx context.Context, perSecond int) error {
	device, err := h.diskAttribute(ctx, "dev")
	if err != nil {
		return err
	}
	return h.throttle(device, "iops", perSecond)
}

// Written returns how many bytes and write requests the LoopDisk of the host has received.
func (h *Host) Written(ctx context.Context) (bytes, requests int64, err error) {
	stat, err := h.diskAttribute(ctx, "stat")
	if err != nil {
		return 0, 0, err
	}
	var other, sectors int64
	if _, err := fmt.Sscan(stat, &other, &other, &other, &other, &requests, &other, &sectors); err != nil {
		return 0, 0, fmt.Errorf("parse disk statistics %q: %w", stat, err)
	}
	return sectors * sectorSize, requests, nil
}

func (h *Host) diskAttribute(ctx context.Context, name string) (string, error) {
	device, err := h.loopDevice(ctx)
	if err != nil {
		return "", err
	}
	if device == "" {
		return "", fmt.Errorf("host %s has no loop disk", h.Name)
	}
	text, err := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), name))
	return strings.TrimSpace(string(text)), err
}
