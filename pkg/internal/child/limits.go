package child

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/memory"
)

// Limits are the resources that a child may use.
type Limits struct {
	CPU    time.Duration `json:"cpu"`    // the time for which it waits does not count
	Memory uint64        `json:"memory"` // in bytes, in addition to what it has at its start
}

// Enforce makes the kernel enforce the limits for this process: it kills it after the CPU time, and
// rejects more memory.
func (l Limits) Enforce() error {
	// The kernel also counts what is reserved and not used, such as the stacks of threads.
	reserved := memory.Reserved(os.DirFS("/"))
	debug.SetMemoryLimit(int64(l.Memory / 2))
	var errs []error
	for resource, limit := range map[int]uint64{unix.RLIMIT_CPU: uint64(l.CPU.Seconds()), unix.RLIMIT_DATA: reserved + l.Memory} {
		if err := unix.Setrlimit(resource, &unix.Rlimit{Cur: limit, Max: limit}); err != nil {
			errs = append(errs, fmt.Errorf("limit resource %d to %d: %w", resource, limit, err))
		}
	}
	return errors.Join(errs...)
}
