package payload

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// lock locks the file at path. It waits while another process has locked it.
func lock(ctx context.Context, path string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock helper programs: %w", err)
	}
	err = poll.Forever(ctx, func(context.Context) error {
		return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s, which another kelp process has locked: %w", path, err), f.Close())
	}
	return func() { f.Close() }, nil
}

// checkSpace returns an error if fewer than need bytes are free in dir. A start may use the reserve.
func checkSpace(dir string, need int64) error {
	space, err := disk.Measure(dir)
	if err == nil && space.Free < need {
		return fmt.Errorf("%s needed, %s free: %w", printable.Size(need), printable.Size(space.Free), unix.ENOSPC)
	}
	return err
}

// explainFullDisk adds how many bytes are needed, if the error is about a full disk.
func explainFullDisk(err error, need int64) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return fmt.Errorf("disk is full: free at least %s or change dataDir: %w", printable.Size(need), err)
	}
	return err
}

// removeUnused removes other versions of a set than keep, unless a process uses them, and the
// temporary files of interrupted calls. The caller must hold the lock. Errors are only logged.
func removeUnused(ctx context.Context, versions, set, keep string) {
	entries, err := os.ReadDir(versions)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to list old helper programs")
		return
	}
	for _, e := range entries {
		dir := filepath.Join(versions, e.Name())
		old := strings.HasPrefix(e.Name(), set+"-") && dir != keep
		left := strings.HasPrefix(e.Name(), ".unpack-")
		if !e.IsDir() || !old && !left || old && inUse(dir) {
			continue
		}
		if err := os.RemoveAll(dir); err != nil {
			log.G(ctx).WithError(err).WithField("path", dir).Warn("failed to remove old helper programs")
		}
	}
}

// inUse reports whether a process runs a program in dir.
func inUse(dir string) bool {
	links, _ := filepath.Glob("/proc/[0-9]*/exe") // its only error is a bad pattern
	for _, link := range links {
		// Kernel threads, and processes that have exited since, have no program.
		if exe, err := os.Readlink(link); err == nil && strings.HasPrefix(exe, dir+"/") {
			return true
		}
	}
	return false
}
