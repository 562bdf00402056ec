package shim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	task "github.com/containerd/containerd/api/runtime/task/v3"
	tasktypes "github.com/containerd/containerd/api/types/task"
	runctask "github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/task"
	upstream "github.com/containerd/containerd/v2/pkg/shim"
	"github.com/containerd/containerd/v2/pkg/shutdown"
	"github.com/containerd/containerd/v2/plugins"
	runc "github.com/containerd/go-runc"
	"github.com/containerd/log"
	"github.com/containerd/plugin"
	"github.com/containerd/plugin/registry"
	"github.com/containerd/ttrpc"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/types/known/emptypb"
)

// abandonedCheck is how often a shim checks whether its pods have gone without a request, as after a
// crash of containerd.
const abandonedCheck = time.Minute

// listTimeout is how long a runtime of the host may take to list the processes of a container.
const listTimeout = 2 * time.Second

// sharedGCPercent replaces upstream's 40, which suits a shim for each pod. Upstream still returns all
// garbage to the system twice a minute.
const sharedGCPercent = 150

// service is upstream's service for containers.
type service struct {
	task.TTRPCTaskService
	bundles    string // the directory with those of all containers
	group      group  // "" if the shim is not shared
	containers containers
	exit       shutdown.Service
}

func registerService() {
	needs := []plugin.Type{plugins.EventPlugin, plugins.InternalPlugin}
	registry.Register(&plugin.Registration{Type: plugins.TTRPCPlugin, ID: "task", Requires: needs, InitFn: newService})
}

func newService(ic *plugin.InitContext) (any, error) {
	publisher, err := pluginOf[upstream.Publisher](ic, plugins.EventPlugin, "publisher")
	if err != nil {
		return nil, err
	}
	exit, err := pluginOf[shutdown.Service](ic, plugins.InternalPlugin, "shutdown")
	if err != nil {
		return nil, err
	}
	first, err := os.Getwd()
	if err != nil {
		return nil, fmt.Errorf("find bundle: %w", err)
	}
	tasks, err := runctask.NewTaskService(ic.Context, publisher, exit)
	if err != nil {
		return nil, err
	}
	s := &service{TTRPCTaskService: tasks, bundles: filepath.Dir(first), group: group(os.Getenv(groupVariable)), exit: exit}
	runc.Monitor = scoringMonitor{ProcessMonitor: runc.Monitor, containers: &s.containers} // NewTaskService has set it
	if s.group != "" {
		debug.SetGCPercent(sharedGCPercent)
		exit.RegisterCallback(func(context.Context) error {
			s.group.removeFiles()
			return nil
		})
		s.endWhenAbandoned(ic.Context)
	}
	return s, nil
}

func pluginOf[T any](ic *plugin.InitContext, kind plugin.Type, id string) (T, error) {
	instance, err := ic.GetByID(kind, id)
	typed, ok := instance.(T)
	if err == nil && !ok {
		err = fmt.Errorf("plugin %s is a %T", id, instance)
	}
	return typed, err
}

// RegisterTTRPC adds the service to the server of the shim.
func (s *service) RegisterTTRPC(server *ttrpc.Server) error {
	task.RegisterTTRPCTaskService(server, s)
	return nil
}

// Exec adds a process to a container.
//
// Upstream (containerd 2.4): each process that fails to start adds to the log of runc, so a probe whose
// program is missing fills /run. Remove this when upstream limits that log. TestRuntimeLogIsBounded covers it.
func (s *service) Exec(ctx context.Context, r *task.ExecProcessRequest) (*emptypb.Empty, error) {
	trimRuntimeLog(filepath.Join(s.bundles, r.ID))
	if c := s.containers.get(r.ID); c != nil && isRemovable(c.options) {
		pipeAllStreams(r)
	}
	return s.TTRPCTaskService.Exec(ctx, r)
}

// Pids lists the processes of a container. A container that runs always has its first process, even if
// another program has moved that out of its cgroup.
//
// Upstream (containerd 2.4): at its start, it forgets a container without processes, and the kubelet then
// starts a second copy. Remove it when containerd asks for the state instead.
// TestContainerOutsideItsCgroupRunsOnce fails without it.
func (s *service) Pids(ctx context.Context, r *task.PidsRequest) (*task.PidsResponse, error) {
	listed, err := s.askRuntimeForPids(ctx, r)
	if err != nil || len(listed.Processes) > 0 {
		return listed, err
	}
	state, err := s.State(ctx, &task.StateRequest{ID: r.ID})
	if err != nil {
		return nil, err
	}
	if state.Status != tasktypes.Status_STOPPED {
		listed.Processes = []*tasktypes.ProcessInfo{{Pid: state.Pid}}
	}
	return listed, nil
}

// askRuntimeForPids returns an empty list if a runtime of the host fails. The start of containerd would wait for a
// runtime that hangs, once for each container.
func (s *service) askRuntimeForPids(ctx context.Context, r *task.PidsRequest) (*task.PidsResponse, error) {
	c := s.containers.get(r.ID)
	if c == nil || !isRemovable(c.options) {
		return s.TTRPCTaskService.Pids(ctx, r)
	}
	if s.hasUnusableRuntime(c) {
		return &task.PidsResponse{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	if listed, err := s.TTRPCTaskService.Pids(ctx, r); err == nil {
		return listed, nil
	}
	return &task.PidsResponse{}, nil
}

// Shutdown follows the deletion of each container. Upstream ends the shim if it has none left, also
// while it creates that of a new pod.
func (s *service) Shutdown(ctx context.Context, r *task.ShutdownRequest) (*emptypb.Empty, error) {
	if s.group == "" {
		return s.endIfUnused(ctx, r)
	}
	if s.group.leave(r.ID) {
		s.moveLog()
	}
	if !s.group.endIfEmpty() {
		return &emptypb.Empty{}, nil
	}
	return s.endIfUnused(ctx, r)
}

// endIfUnused ends the shim unless it has a container.
func (s *service) endIfUnused(ctx context.Context, r *task.ShutdownRequest) (*emptypb.Empty, error) {
	if s.containers.onlyStranded() {
		s.exit.Shutdown()
	}
	return s.TTRPCTaskService.Shutdown(ctx, r)
}

// moveLog sends the log to the pipe of a remaining pod. Nobody reads that of a deleted one.
func (s *service) moveLog() {
	bundles, _ := s.group.members()
	for _, dir := range bundles {
		pipe, err := unix.Open(filepath.Join(dir, logFile), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			continue
		}
		err = unix.Dup3(pipe, unix.Stderr, 0)
		_ = unix.Close(pipe)
		if err == nil {
			log.L.Logger.SetOutput(os.Stderr)
			return
		}
	}
}

func (s *service) endWhenAbandoned(ctx context.Context) {
	time.AfterFunc(abandonedCheck, func() {
		if s.group.endIfEmpty() {
			_, _ = s.endIfUnused(ctx, &task.ShutdownRequest{}) // it has no errors
		}
		s.endWhenAbandoned(ctx)
	})
}
