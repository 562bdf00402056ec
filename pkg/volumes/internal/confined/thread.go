package confined

import (
	"fmt"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"
)

// OnOwnThread calls f on a thread that ends afterwards. A child process inherits the priority and
// the mounts of the thread that starts it, so f can change them without affecting kelp.
func OnOwnThread(f func() error) (err error) {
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
		err = OnOwnThread(f)
	})
	done.Wait()
	return err
}

// Restrict gives this thread a view of dir in which the kernel follows no links, opens no devices and
// shows no other mounts. Even if a program follows no links itself, a pod can replace a directory with
// one between two of its system calls. Linux before 5.10 ignores the flag for links.
func Restrict(dir string, readOnly bool) error {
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
