package shim

import (
	"context"
	"errors"
	"os"
	"syscall"

	task "github.com/containerd/containerd/api/runtime/task/v3"
	tasktypes "github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/runc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

// Kill sends a signal to a container or to one of its processes. Upstream runs the runtime for that, twice
// for each container that stops. Most signals need only the first process, so the shim sends them itself.
// That saves time, and a container still stops gracefully when its runtime is gone.
func (s *service) Kill(ctx context.Context, r *task.KillRequest) (*emptypb.Empty, error) {
	c := s.containers.get(r.ID)
	if c == nil || r.ExecID != "" || !isNative(c.options) || s.isPaused(ctx, r.ID) {
		return s.TTRPCTaskService.Kill(ctx, r)
	}
	signal := syscall.Signal(r.Signal)
	isForFirst := signal != syscall.SIGKILL && !r.All
	// The kernel kills all processes in a PID namespace when its first process ends.
	endsWithFirst := signal == syscall.SIGKILL && !runc.ShouldKillAllOnExit(ctx, c.bundle)
	switch {
	case isForFirst || endsWithFirst:
		return &emptypb.Empty{}, c.signal(signal)
	case signal == syscall.SIGKILL && isRemovable(c.options):
		return &emptypb.Empty{}, killProcesses(ctx, c.bundle)
	}
	return s.TTRPCTaskService.Kill(ctx, r)
}

// isPaused reports whether the runtime has frozen a container. The runtime thaws a container that it kills.
func (s *service) isPaused(ctx context.Context, id string) bool {
	state, err := s.State(ctx, &task.StateRequest{ID: id})
	return err == nil && state.Status == tasktypes.Status_PAUSED
}

// signal sends a signal to the first process. If that has ended, the error is the one that containerd expects.
func (c *container) signal(signal syscall.Signal) error {
	err := c.first.Signal(signal)
	if errors.Is(err, os.ErrProcessDone) {
		return status.Error(codes.NotFound, "process already finished")
	}
	return err
}
