package datadir

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Lock reserves the data directory for one process. The kernel releases it when the process exits
// or executes another program.
type Lock struct{ dir *os.File }

// Acquire creates the data directory if necessary and locks it until Release. It locks the
// directory itself, so that no lock file is left behind.
func Acquire(path string) (*Lock, error) {
	// Containers with user namespaces have their root file systems below this directory. Secrets
	// are in private subdirectories.
	if err := atomicfile.MkdirAll(path, 0o711); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer dir.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, InUse(path, lockedBy("/proc/locks", dir))
		}
		return nil, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	return &Lock{dir}, nil
}

// Release unlocks the data directory.
func (l *Lock) Release() { _ = l.dir.Close() }

// Holder returns the process that locked the directory: 0 if it is not locked, -1 if the process
// is unknown.
func Holder(path string) (int, error) {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("open data directory: %w", err)
	}
	defer dir.Close() // releases the lock
	switch err := unix.Flock(int(dir.Fd()), unix.LOCK_SH|unix.LOCK_NB); {
	case errors.Is(err, unix.EWOULDBLOCK):
		return lockedBy("/proc/locks", dir), nil
	case err != nil:
		return 0, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	return 0, nil
}

// lockedBy returns the process that locked a file according to the kernel's list, or -1 if it is
// not visible.
func lockedBy(locks string, file *os.File) int {
	var st unix.Stat_t
	if unix.Fstat(int(file.Fd()), &st) != nil {
		return -1
	}
	list, err := os.Open(locks)
	if err != nil {
		return -1
	}
	defer list.Close()
	for lines := bufio.NewScanner(list); lines.Scan(); {
		// 1: FLOCK  ADVISORY  WRITE 107 08:01:5242881 0 EOF
		fields := strings.Fields(lines.Text())
		if len(fields) < 6 || fields[1] != "FLOCK" || !strings.HasSuffix(fields[5], ":"+strconv.FormatUint(st.Ino, 10)) {
			continue
		}
		if pid, err := strconv.Atoi(fields[4]); err == nil && pid > 0 {
			return pid
		}
	}
	return -1
}

// InUse returns the error for a data directory that a process has locked.
func InUse(path string, pid int) error {
	process := "another process"
	if pid > 0 {
		process = fmt.Sprintf("process %d", pid)
	}
	return fmt.Errorf("kelp is running on data directory %s (%s): stop it first", path, process)
}
