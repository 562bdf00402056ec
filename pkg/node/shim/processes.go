package shim

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

const (
	// killTimeout is how long killed processes may take to end. A process that waits for a disk takes longer,
	// but it runs none of its own code again.
	killTimeout = 5 * time.Second
	// killInterval is the time between two searches, which also find the processes that were forked meanwhile.
	killInterval = 20 * time.Millisecond
	// idLength is the length of the IDs that containerd generates. A shorter ID could be a part of any cgroup's name.
	idLength = 64
)

// killProcesses kills all processes of a container without its runtime, and waits until they have ended.
func killProcesses(ctx context.Context, bundle string) error {
	ctx, cancel := context.WithTimeout(ctx, killTimeout)
	defer cancel()
	ticker := time.NewTicker(killInterval)
	defer ticker.Stop()
	for {
		found, err := processesOf(bundle)
		if err != nil || len(found) == 0 {
			return err
		}
		for _, pid := range found {
			_ = syscall.Kill(pid, syscall.SIGKILL) // It fails if the process has ended.
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("kill container: processes %v have not ended: %w", found, ctx.Err())
		case <-ticker.C:
		}
	}
}

// processesOf returns the processes that are in the cgroup of a container, or have its root directory. systemd can
// move a process out of its cgroup, and a process can change its root.
func processesOf(bundle string) ([]int, error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	id := filepath.Base(bundle)
	root, _ := os.Stat(filepath.Join(bundle, rootDir)) // A missing directory is the root of no process.
	var found []int
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		// Both reads fail for a process that has ended.
		cgroups, _ := os.ReadFile(filepath.Join("/proc", e.Name(), "cgroup"))
		ownRoot, _ := os.Stat(filepath.Join("/proc", e.Name(), "root"))
		inCgroup := len(id) == idLength && bytes.Contains(cgroups, []byte(id))
		if inCgroup || os.SameFile(root, ownRoot) {
			found = append(found, pid)
		}
	}
	return found, nil
}
