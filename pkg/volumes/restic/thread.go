package restic

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// onOwnThread calls f on a thread that ends afterwards. A child process inherits the priority and
// the mounts of the thread that starts it, so f can change them without affecting kelp.
func onOwnThread(f func() error) (err error) {
	var done sync.WaitGroup
	done.Go(func() {
		runtime.LockOSThread()
		if unix.Gettid() != os.Getpid() {
			err = f()
			return
		}
		// The main thread never ends, and /proc/self shows its mounts. While this goroutine has it,
		// the next one gets another.
		defer runtime.UnlockOSThread()
		err = onOwnThread(f)
	})
	done.Wait()
	return err
}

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
	return onOwnThread(func() error {
		if err := confine(dir, true); err != nil {
			return err
		}
		return read()
	})
}

// Open opens dir as Backup sees it: without the file systems that are mounted in it.
func Open(dir string) (top *os.File, err error) {
	err = onOwnThread(func() (err error) {
		if err = confine(dir, false); err == nil {
			top, err = os.Open(dir)
		}
		return err
	})
	return top, err
}

// confine gives this thread a view of dir in which the kernel follows no links, opens no devices and
// shows no other mounts. restic follows no links itself, but a pod can replace a directory with one
// between two of restic's system calls. Linux before 5.10 ignores the flag for links.
func confine(dir string, readOnly bool) error {
	if dir == "" || os.Geteuid() != 0 { // other users cannot mount, and have no privilege to abuse
		return nil
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("create mount namespace: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("separate mounts from the host: %w", err)
	}
	if err := unix.Mount(dir, dir, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	flags := uintptr(unix.MS_REMOUNT | unix.MS_BIND | unix.MS_NOSYMFOLLOW | unix.MS_NODEV | unix.MS_NOSUID | unix.MS_NOEXEC)
	if readOnly {
		flags |= unix.MS_RDONLY
	}
	if err := unix.Mount("", dir, "", flags, ""); err != nil {
		return fmt.Errorf("restrict mount %s: %w", dir, err)
	}
	return nil
}
