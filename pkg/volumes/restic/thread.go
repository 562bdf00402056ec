package restic

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/confined"
)

// lowerPriority gives this thread the lowest priority for the CPU, and the lowest one for disks that
// cannot starve. It ignores errors, because restic works at any priority.
func lowerPriority() {
	const nice, whoThread, bestEffortLowest = 19, 1, 2<<13 | 7
	_ = unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), nice)
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, whoThread, 0, bestEffortLowest)
}

// View calls read on a thread that sees dir as Backup does: read-only, and without the file systems
// that are mounted in it.
func View(dir string, read func() error) error {
	return confined.OnOwnThread(func() error {
		if err := confined.Restrict(dir, true); err != nil {
			return err
		}
		return read()
	})
}

// Open opens dir as Backup sees it: without the file systems that are mounted in it.
func Open(dir string) (top *os.File, err error) {
	err = confined.OnOwnThread(func() (err error) {
		if err = confined.Restrict(dir, false); err == nil {
			top, err = os.Open(dir)
		}
		return err
	})
	return top, err
}
