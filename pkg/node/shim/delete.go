package shim

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	task "github.com/containerd/containerd/api/runtime/task/v3"
	"github.com/containerd/containerd/api/types/runc/options"
	tasktypes "github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2/process"
	"github.com/containerd/containerd/v2/core/mount"
)

// Delete deletes a container or one of its processes.
func (s *service) Delete(ctx context.Context, r *task.DeleteRequest) (*task.DeleteResponse, error) {
	if r.ExecID != "" {
		return s.TTRPCTaskService.Delete(ctx, r)
	}
	response, err := s.deleteContainer(ctx, r)
	if err == nil {
		s.containers.remove(r.ID)
		_ = os.WriteFile(filepath.Join(s.bundles, r.ID, deletedFile), nil, 0o600) // without it, Stop deletes again
	}
	return response, err
}

// deleteContainer also deletes a container whose runtime is gone. containerd reports the exit of a container
// only after its deletion, so the kubelet could neither restart it nor end its pod.
func (s *service) deleteContainer(ctx context.Context, r *task.DeleteRequest) (*task.DeleteResponse, error) {
	c := s.containers.get(r.ID)
	if c == nil || !isRemovable(c.options) {
		return s.TTRPCTaskService.Delete(ctx, r)
	}
	state, err := s.State(ctx, &task.StateRequest{ID: r.ID})
	if err != nil || state.Status != tasktypes.Status_STOPPED {
		return s.TTRPCTaskService.Delete(ctx, r)
	}
	if s.hasUnusableRuntime(c) {
		c.deleteFailed.Store(true)
	}
	if !c.deleteFailed.Load() {
		response, err := s.TTRPCTaskService.Delete(ctx, r)
		if err == nil {
			return response, nil
		}
		c.deleteFailed.Store(true)
	}
	// A runtime that hangs has used all the time of this request. containerd repeats the request.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := removeWithoutRuntime(ctx, c.bundle, c.options); err != nil {
		return nil, err
	}
	return &task.DeleteResponse{Pid: state.Pid, ExitStatus: state.ExitStatus, ExitedAt: state.ExitedAt}, nil
}

// removeWithoutRuntime kills the processes of a container, unmounts its files, and removes its cgroups and the
// runtime's record of it.
func removeWithoutRuntime(ctx context.Context, bundle string, opts *options.Options) error {
	if err := killProcesses(ctx, bundle); err != nil {
		return err
	}
	if err := mount.UnmountRecursive(filepath.Join(bundle, rootDir), 0); err != nil {
		return fmt.Errorf("unmount files of the container: %w", err)
	}
	removeCgroups(bundle)
	namespace := filepath.Base(filepath.Dir(bundle))
	return os.RemoveAll(filepath.Join(cmp.Or(opts.Root, process.RuncRoot), namespace, filepath.Base(bundle)))
}

// removeCgroups removes the empty cgroups of a container. At each start of the kubelet, cAdvisor would wait seconds for
// the container of each cgroup. systemd removes the empty scopes of its driver, whose paths are not absolute.
func removeCgroups(dir string) {
	b, err := readBundle(dir)
	if err != nil || b.spec.Linux == nil || !filepath.IsAbs(b.spec.Linux.CgroupsPath) {
		return
	}
	const root = "/sys/fs/cgroup"
	hierarchies, _ := filepath.Glob(root + "/*") // The pattern is valid.
	for _, hierarchy := range append(hierarchies, root) {
		_ = syscall.Rmdir(filepath.Join(hierarchy, b.spec.Linux.CgroupsPath)) // Otherwise it goes with the cgroup of the pod.
	}
}
