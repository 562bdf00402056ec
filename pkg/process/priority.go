package process

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// The lowest priorities with which a process still makes progress: sched(7), ioprio_set(2).
const (
	lowestNice  = 19
	bestEffort  = 2
	lowestLevel = 7
)

// LowerPriority lowers the CPU and disk priority of the process. It is for commands that run for
// long while kelp is running.
func LowerPriority() error {
	// Each thread has its own priorities, which new threads inherit. One that starts meanwhile can
	// inherit the old ones, so this repeats until it finds no new thread.
	var errs []error
	lowered := map[int]bool{}
	for known := -1; len(lowered) > known; {
		known = len(lowered)
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("list threads of this process: %w", err)
		}
		for _, t := range tasks {
			id, err := strconv.Atoi(t.Name())
			if err != nil {
				return fmt.Errorf("list threads of this process: %w", err)
			}
			if !lowered[id] {
				lowered[id] = true
				errs = append(errs, lowerThread(id))
			}
		}
	}
	return errors.Join(errs...)
}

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
