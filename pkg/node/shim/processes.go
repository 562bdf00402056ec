package shim

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/process"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// killTimeout is how long killed processes may take to end. A process that waits for a disk takes longer,
	// but it runs none of its own code again.
	killTimeout = 5 * time.Second
	// idLength is the length of the IDs that containerd generates. A shorter ID could be a part of any cgroup's name.
	idLength = 64
)

// killProcesses kills all processes of a container without its runtime, and waits until they have ended. Each search
// also finds the processes that were forked meanwhile.
func killProcesses(ctx context.Context, bundle string) error {
	members := membersOf(bundle)
	return poll.Until(ctx, killTimeout, func(context.Context) error {
		alive, err := members.kill()
		if len(alive) > 0 {
			return fmt.Errorf("kill container: processes %v have not ended", alive)
		}
		return err
	})
}

// members recognizes the processes of a container. They are in its cgroup, or systemd has moved them out of that
// cgroup, and they have its root directory.
type members struct {
	id    string
	root  os.FileInfo // nil if it is missing
	first string      // the ID of the first process
	// mayLeave is set for a container that can move processes itself. Storage drivers do that with their daemons, so
	// that these outlive the container.
	mayLeave bool
}

func membersOf(dir string) members {
	m := members{id: filepath.Base(dir)}
	// Each file is missing if the container was never created completely.
	m.root, _ = os.Stat(filepath.Join(dir, rootDir))
	first, _ := os.ReadFile(filepath.Join(dir, process.InitPidFile))
	m.first = strings.TrimSpace(string(first))
	b, err := readBundle(dir)
	if err == nil && b.spec.Process != nil && b.spec.Process.Capabilities != nil {
		m.mayLeave = slices.Contains(b.spec.Process.Capabilities.Bounding, "CAP_SYS_ADMIN")
	}
	return m
}

// kill sends SIGKILL to all members, and returns those that had not ended. A zombie has no root directory.
func (m members) kill() (alive []int, _ error) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		// Both reads fail for a process that has ended.
		cgroups, _ := os.ReadFile(filepath.Join("/proc", e.Name(), "cgroup"))
		root, _ := os.Stat(filepath.Join("/proc", e.Name(), "root"))
		inCgroup := len(m.id) == idLength && bytes.Contains(cgroups, []byte(m.id))
		mustStay := !m.mayLeave || e.Name() == m.first
		wasMoved := mustStay && os.SameFile(m.root, root)
		if !inCgroup && !wasMoved {
			continue
		}
		_ = syscall.Kill(pid, syscall.SIGKILL) // It fails if the process has ended.
		if root != nil {
			alive = append(alive, pid)
		}
	}
	return alive, nil
}
