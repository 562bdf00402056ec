package shim

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"

	bootapi "github.com/containerd/containerd/api/runtime/bootstrap/v1"
	"github.com/containerd/containerd/api/types"
	"github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/manager"
	"github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/runc"
	upstream "github.com/containerd/containerd/v2/pkg/shim"
	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

const (
	// groupVariable passes the directory of the group to the process that serves it.
	groupVariable = "SHIM_GROUP"
	// taskAPIVersion is the version of the API that service implements.
	taskAPIVersion = 3
)

// Run runs the command in the arguments of the process, or serves containers if there is none.
func Run(ctx context.Context) {
	registerService()
	upstream.RunShim(ctx, commands{manager.NewShimManager("io.containerd.runc.v2")})
}

// commands are those that containerd runs, in the bundle of a container.
type commands struct{ upstream.Shim }

// Start returns the address of a shim for the container, and starts one if none has room.
func (c commands) Start(ctx context.Context, params *bootapi.BootstrapParams) (*bootapi.BootstrapResult, error) {
	b, err := readBundle(".")
	if err != nil {
		return nil, err
	}
	if !b.isSandbox() {
		return c.Shim.Start(ctx, params)
	}
	b.allowOnlyNativeCalls()
	if size := groupSize(b, params); size > 1 {
		return c.startShared(ctx, b, params, size)
	}
	if err := b.save(); err != nil {
		return nil, err
	}
	return c.Shim.Start(ctx, params)
}

// groupSize returns how many pods may share the shim of a pod.
func groupSize(b *bundle, params *bootapi.BootstrapParams) int {
	size, err := strconv.Atoi(os.Getenv(shimclient.SizeVariable))
	_, groupedByUser := b.spec.Annotations[groupAnnotation]
	isolatesCores := os.Getenv("SCHED_CORE") != "" // from those of other shims
	if err != nil || groupedByUser || isolatesCores || params.GetSocketDir() == "" {
		return 1
	}
	return size
}

func (c commands) startShared(ctx context.Context, b *bundle, params *bootapi.BootstrapParams, size int) (*bootapi.BootstrapResult, error) {
	all, err := groupsFor(ctx, params, size)
	if err != nil {
		return nil, err
	}
	hanging := all.hanging(ctx)
	unlock, err := all.lock()
	if err != nil {
		return nil, err
	}
	defer unlock()
	g, founded, err := all.place(b.dir, hanging)
	if err != nil {
		return nil, fmt.Errorf("add pod to a shim: %w", err)
	}
	b.spec.Annotations[groupAnnotation] = g.name()
	if err := b.save(); err != nil {
		return nil, err
	}
	if !founded {
		// Upstream (containerd 2.4) replaces the socket of a running shim if a connection takes 100 ms,
		// and the next start of containerd would lose its pods. Remove it when Start tests the error.
		return &bootapi.BootstrapResult{Version: taskAPIVersion, Protocol: "ttrpc", Address: "unix://" + g.socket()}, nil
	}
	if err := os.Setenv(groupVariable, string(g)); err != nil {
		return nil, err
	}
	return c.Shim.Start(ctx, params)
}

// Info describes a runtime. At its start, containerd waits for that without a time limit, also if the runtime hangs.
func (c commands) Info(ctx context.Context, options io.Reader) (*types.RuntimeInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return c.Shim.Info(ctx, options)
}

// Stop removes what a dead shim has left of a container. containerd also runs it after each deletion.
func (c commands) Stop(ctx context.Context, id string) (upstream.StopStatus, error) {
	if _, err := os.Stat(deletedFile); err != nil {
		removeOrphan(ctx)
		return c.Shim.Stop(ctx, id)
	}
	exit, err := runc.ReadExitStatus(".")
	if err != nil {
		return c.Shim.Stop(ctx, id)
	}
	return upstream.StopStatus{Pid: exit.Pid, ExitStatus: exit.Status, ExitedAt: exit.Timestamp}, nil
}

// removeOrphan kills and removes a container of a dead shim without its runtime, which may be gone. Upstream reports the
// container as ended also if the runtime fails, and the kubelet would start a second copy on the same volumes.
func removeOrphan(ctx context.Context) {
	opts, err := runc.ReadOptions(".")
	if err != nil || !isRemovable(opts) {
		return
	}
	dir, err := os.Getwd()
	if err == nil {
		err = removeWithoutRuntime(ctx, dir, opts)
	}
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to remove container of dead shim")
	}
}
