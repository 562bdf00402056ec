package process

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/threads"
)

// The lowest priorities with which a process still makes progress: sched(7), ioprio_set(2).
const (
	lowestNice  = 19
	bestEffort  = 2
	lowestLevel = 7
)

// LowerPriority lowers the CPU and disk priority of the process. It is for commands that run for
// long while kelp is running.
func LowerPriority() error { return threads.ChangeAll(lowerThread) }

func lowerThread(id int) error {
	var errs []error
	if err := unix.Setpriority(unix.PRIO_PROCESS, id, lowestNice); err != nil && !errors.Is(err, unix.ESRCH) {
		errs = append(errs, fmt.Errorf("lower CPU priority of thread %d: %w", id, err))
	}
	if _, _, errno := unix.Syscall(unix.SYS_IOPRIO_SET, ioprioWhoProcess, uintptr(id), bestEffort<<ioprioClassShift|lowestLevel); errno != 0 && errno != unix.ESRCH {
		errs = append(errs, fmt.Errorf("lower disk priority of thread %d: %w", id, errno))
	}
	return errors.Join(errs...)
}

// From linux/ioprio.h.
const (
	ioprioWhoProcess = 1
	ioprioClassShift = 13
)
