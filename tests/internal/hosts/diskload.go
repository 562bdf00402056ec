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

// Written returns how many bytes the LoopDisk of the host has received.
func (h *Host) Written(ctx context.Context) (int64, error) {
	stat, err := h.diskAttribute(ctx, "stat")
	if err != nil {
		return 0, err
	}
	var other, sectors int64
	if _, err := fmt.Sscan(stat, &other, &other, &other, &other, &other, &other, &sectors); err != nil {
		return 0, fmt.Errorf("parse disk statistics %q: %w", stat, err)
	}
	return sectors * sectorSize, nil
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
