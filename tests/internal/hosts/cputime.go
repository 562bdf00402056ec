package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// CPUTime returns what all processes of the host have used, including those that have ended.
func (h *Host) CPUTime() (time.Duration, error) {
	file, form, unit := filepath.Join(cgroupRoot, "cpuacct", h.lab.Name, h.Name, "cpuacct.usage"), "%d", time.Nanosecond
	if unified() {
		file, form, unit = filepath.Join(h.cgroups[0], "cpu.stat"), "usage_usec %d", time.Microsecond
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, fmt.Errorf("read CPU time of %s: %w", h.Name, err)
	}
	var used int64
	if _, err := fmt.Sscanf(string(text), form, &used); err != nil {
		return 0, fmt.Errorf("parse %s: %w", file, err)
	}
	return time.Duration(used) * unit, nil
}
