package release

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"
)

// Limits of an operation. The largest public charts and repository indexes need a tenth of them.
const (
	// MaxCPU is how much CPU time an operation may use. The time for which it waits does not count.
	MaxCPU = 3 * time.Minute
	// MaxMemory is how much memory an operation may use, in bytes.
	MaxMemory = 2 << 30
)

// limitProcess makes the kernel enforce the limits: it kills this process after MaxCPU, and rejects
// memory beyond MaxMemory. If the machine runs out of memory, it kills this process first.
func limitProcess() error {
	debug.SetMemoryLimit(MaxMemory / 2)
	var errs []error
	for resource, limit := range map[int]uint64{unix.RLIMIT_CPU: uint64(MaxCPU.Seconds()), unix.RLIMIT_DATA: MaxMemory} {
		if err := unix.Setrlimit(resource, &unix.Rlimit{Cur: limit, Max: limit}); err != nil {
			errs = append(errs, fmt.Errorf("limit resource %d to %d: %w", resource, limit, err))
		}
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0); err != nil {
		errs = append(errs, fmt.Errorf("raise OOM score: %w", err))
	}
	return errors.Join(errs...)
}
