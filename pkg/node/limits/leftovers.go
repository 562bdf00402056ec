package limits

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// leftovers ends the processes of a container without a cgroup, in which runc would look for them. Unless the
// container has its own PID namespace, they outlive its first process. They then keep its output open, and
// containerd waits for them before it reports the exit.
type leftovers struct {
	*running
	// A handle never refers to a later process with the same ID.
	handles []*os.Process
	// While the mount namespace is open, no other one gets its number. It is nil for a privileged container.
	namespace *os.File
}

// holdLeftovers remembers the processes of a container. The caller must call release.
func holdLeftovers(r *running) leftovers {
	l := leftovers{running: r}
	for _, p := range r.processes {
		if handle, err := os.FindProcess(p.pid); err == nil {
			l.handles = append(l.handles, handle)
		}
	}
	if !r.admin {
		l.namespace, _ = os.Open(fmt.Sprintf("/proc/%d/ns/mnt", r.pid)) // It fails if the process has ended.
	}
	return l
}

func (l leftovers) release() {
	for _, handle := range l.handles {
		_ = handle.Release()
	}
	if l.namespace != nil {
		_ = l.namespace.Close()
	}
}

// killAfterFirst kills all processes when the first one has ended, or after the limit.
func (l leftovers) killAfterFirst(ctx context.Context, limit time.Duration) {
	err := poll.Until(ctx, limit, l.checkFirstEnded)
	if err != nil && ctx.Err() != nil {
		return // The next start of kelp stops the container again.
	}
	for _, handle := range l.handles {
		_ = handle.Kill() // It fails if the process has ended.
	}
	for range mostRounds {
		if !l.killForked() {
			return
		}
	}
}

func (l leftovers) checkFirstEnded(context.Context) error {
	for _, handle := range l.handles {
		if handle.Pid == l.pid && handle.Signal(syscall.Signal(0)) == nil {
			return errors.New("the first process still runs")
		}
	}
	return nil
}

// killForked kills the processes that have started meanwhile, and reports whether there were any.
func (l leftovers) killForked() (found bool) {
	own, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil || l.namespace == nil || own == l.first.mounts {
		return false
	}
	all, _ := readProcesses() // Without /proc there is nothing to find.
	for _, p := range all {
		if p.mounts == l.first.mounts {
			_ = syscall.Kill(p.pid, syscall.SIGKILL) // It fails if the process has ended.
			found = true
		}
	}
	return found
}
