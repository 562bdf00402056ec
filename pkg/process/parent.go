package process

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// ParentStderr returns the standard error of the parent process. The caller must close it.
func ParentStderr() (*os.File, error) {
	path := fmt.Sprintf("/proc/%d/fd/%d", os.Getppid(), unix.Stderr)
	fd, err := duplicate(os.Getppid(), unix.Stderr)
	if err != nil { // before Linux 5.6; this opens no socket, and does not share the offset in a file
		return os.OpenFile(path, os.O_WRONLY|os.O_APPEND|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	}
	return os.NewFile(uintptr(fd), path), nil
}

func duplicate(pid, fd int) (int, error) {
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return 0, err
	}
	defer unix.Close(process)
	return unix.PidfdGetfd(process, fd, 0)
}
