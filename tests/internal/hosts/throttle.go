package hosts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Throttle limits the rate at which the host writes to a block device, MAJOR:MINOR, in bytes per
// second. With 0 it removes the limit.
func (h *Host) Throttle(device string, bytes int) error {
	if unified() {
		limit := "max"
		if bytes > 0 {
			limit = fmt.Sprint(bytes)
		}
		return setLimit(filepath.Join(h.cgroups[0], "io.max"), device+" wbps="+limit)
	}
	// In version 1, limits do not apply to child cgroups.
	root := filepath.Join(cgroupRoot, "blkio", h.lab.Name, h.Name)
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			err = setLimit(filepath.Join(path, "blkio.throttle.write_bps_device"), fmt.Sprintf("%s %d", device, bytes))
		}
		if errors.Is(err, fs.ErrNotExist) && path != root {
			return nil // the cgroup was just removed
		}
		return err
	})
}

func setLimit(file, limit string) error {
	if err := os.WriteFile(file, []byte(limit), 0o644); err != nil {
		return fmt.Errorf("set limit of host to %s: %w", limit, err)
	}
	return nil
}

// LimitCPU limits the CPU time of the host to a percentage of one processor. With 0 it removes the
// limit.
func (h *Host) LimitCPU(percent int) error {
	const period = 100_000 // microseconds
	if unified() {
		quota := "max"
		if percent > 0 {
			quota = fmt.Sprint(percent * period / 100)
		}
		return setLimit(filepath.Join(h.cgroups[0], "cpu.max"), fmt.Sprintf("%s %d", quota, period))
	}
	quota := -1
	if percent > 0 {
		quota = percent * period / 100
	}
	return setLimit(filepath.Join(cgroupRoot, "cpu", h.lab.Name, h.Name, "cpu.cfs_quota_us"), fmt.Sprint(quota))
}
