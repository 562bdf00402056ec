package diskcall

import (
	"errors"
	"os"
	"syscall"
)

// Name is the first argument of the child. An Operation and a path follow it. If the operation fails,
// the child prints the kernel's text for the error, and exits with status 1.
const Name = "kelp-disk-check"

func init() {
	if len(os.Args) != 3 || os.Args[0] != Name {
		return
	}
	err := Operation(os.Args[1]).run(os.Args[2])
	if err == nil {
		syscall.Exit(0) // os.Exit waits for a second in a build with the race detector
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		err = errno
	}
	_, _ = os.Stdout.WriteString(err.Error()) // the status reports the failure, too
	syscall.Exit(1)
}
