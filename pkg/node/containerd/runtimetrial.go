package containerd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/containerd/containerd/v2/contrib/seccomp"
	specs "github.com/opencontainers/runtime-spec/specs-go"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// trialPrefix begins the ID of a trial's container, and the name of its bundle.
	trialPrefix = "kelp-trial-"
	// trialTimeout limits the life of a trial's container.
	trialTimeout = 30 * time.Second
	// trialErrno is the answer of the seccomp filter to the removal of a file. The kernel never gives it for that.
	trialErrno = syscall.EDOM
	// The limits of that container. They suffice for runc on a machine with many processors.
	trialMemory, trialProcesses, trialQuota, trialPeriod = 128 << 20, 256, 100_000, 100_000
)

// runtimeTrial starts a container with runtimes that are compatible with runc's command line.
type runtimeTrial struct {
	runc    string // the embedded one; it is static, so it is also the program in the container
	dir     string // for bundles
	state   string // the directory of containerd's state
	systemd bool   // manages the cgroups
}

// check returns an error if a runtime fails to start a container that the embedded runc starts. If both
// fail, as on a machine that is too slow, the runtime has neither passed nor failed.
func (t runtimeTrial) check(ctx context.Context, binary string) (passed bool, _ error) {
	err := t.run(ctx, binary)
	if err == nil {
		return true, nil
	}
	if controlErr := t.run(ctx, t.runc); controlErr != nil {
		return false, nil
	}
	return false, fmt.Errorf("%s cannot start a container: %w", binary, err)
}

// run returns nil only if the runtime has run a container with limits and a seccomp filter.
func (t runtimeTrial) run(ctx context.Context, binary string) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	id := trialPrefix + strings.ToLower(rand.Text())
	bundle := filepath.Join(t.dir, id)
	defer os.RemoveAll(bundle)
	if err := os.MkdirAll(filepath.Join(bundle, "rootfs"), 0o700); err != nil {
		return err
	}
	spec, err := json.Marshal(t.spec(id))
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(bundle, "config.json"), spec, 0o600); err != nil {
		return err
	}
	args := []string{"--root", filepath.Join(bundle, "state")}
	if t.systemd {
		args = append(args, "--systemd-cgroup")
	}
	args = append(args, "run", "--bundle", bundle, id)
	output, err := child.Command(ctx, binary, args...).CombinedOutput()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("it has not responded within %s", trialTimeout)
	}
	return judgeTrial(string(output), err)
}

// removeBundles removes the bundles that remain if kelp was killed during a trial. No trial may run meanwhile.
func (t runtimeTrial) removeBundles() {
	entries, _ := os.ReadDir(t.dir) // It can be missing before the first trial.
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), trialPrefix) {
			_ = os.RemoveAll(filepath.Join(t.dir, entry.Name())) // A bundle that stays harms nothing.
		}
	}
}

// judgeTrial reads the output of a trial. A runtime that was built without seccomp ignores the filter in silence,
// so the program in the container must have reported the error of the filter.
func judgeTrial(output string, err error) error {
	switch {
	case strings.Contains(output, trialErrno.Error()):
		return nil
	case err == nil:
		return errors.New("it has not run the container, or has ignored its seccomp filter")
	case output != "":
		return fmt.Errorf("%s (%w)", printable.Shorten(printable.Line(output), 500), err)
	}
	return err
}

// spec returns a container that exits at once, in the version of the specification that containerd writes.
func (t runtimeTrial) spec(id string) specs.Spec {
	cgroup := "/" + id
	if t.systemd {
		cgroup = "system.slice:kelp:" + id
	}
	spec := specs.Spec{
		Version: specs.Version,
		Root:    &specs.Root{Path: "rootfs"},
		Process: &specs.Process{
			// For a container that does not exist, runc tries to remove its directory, and prints the error.
			Args: []string{"/runc", "--root", "/dev", "delete", "--force", "missing"},
			Cwd:  "/", Env: []string{"PATH=/"}, NoNewPrivileges: true, Capabilities: &specs.LinuxCapabilities{},
		},
		Mounts: []specs.Mount{
			{Destination: "/proc", Type: "proc", Source: "proc"},
			{Destination: "/dev", Type: "tmpfs", Source: "tmpfs"},
			{Destination: "/runc", Type: "bind", Source: t.runc, Options: []string{"bind", "ro"}},
		},
		Linux: &specs.Linux{
			CgroupsPath: cgroup,
			Namespaces:  []specs.LinuxNamespace{{Type: specs.MountNamespace}, {Type: specs.PIDNamespace}},
			Resources: &specs.LinuxResources{
				Memory: &specs.LinuxMemory{Limit: new(int64(trialMemory))},
				CPU:    &specs.LinuxCPU{Quota: new(int64(trialQuota)), Period: new(uint64(trialPeriod))},
				Pids:   &specs.LinuxPids{Limit: new(int64(trialProcesses))},
			},
		},
	}
	spec.Linux.Seccomp = trialFilter(&spec)
	return spec
}

// trialFilter returns the default seccomp filter of pods, which also refuses to remove files.
func trialFilter(spec *specs.Spec) *specs.LinuxSeccomp {
	const removal = "unlinkat"
	filter := seccomp.DefaultProfile(spec)
	for i, rule := range filter.Syscalls {
		filter.Syscalls[i].Names = slices.DeleteFunc(rule.Names, func(name string) bool { return name == removal })
	}
	refusal := specs.LinuxSyscall{Names: []string{removal}, Action: specs.ActErrno, ErrnoRet: new(uint(trialErrno))}
	filter.Syscalls = append(filter.Syscalls, refusal)
	return filter
}
