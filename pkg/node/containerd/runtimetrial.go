package containerd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// trialTimeout limits the life of a trial's container.
const trialTimeout = 30 * time.Second

// runtimeTrial starts a container with runtimes that are compatible with runc's command line.
type runtimeTrial struct {
	runc    string // the embedded one; it is static, so it is also the program in the container
	dir     string // for bundles
	systemd bool   // manages the cgroups
}

// check returns an error if a runtime fails to start a container that the embedded runc starts. If both
// fail, or the machine is too slow, the trial tells nothing about the runtime.
func (t runtimeTrial) check(ctx context.Context, binary string) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	err := t.run(ctx, binary)
	if err == nil {
		return nil
	}
	if controlErr := t.run(ctx, t.runc); controlErr != nil {
		return nil
	}
	return fmt.Errorf("%s cannot start a container: %w", binary, err)
}

func (t runtimeTrial) run(ctx context.Context, binary string) error {
	id := "kelp-trial-" + strings.ToLower(rand.Text())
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
	if err != nil && len(output) > 0 {
		return fmt.Errorf("%s (%w)", printable.Shorten(printable.Line(string(output)), 500), err)
	}
	return err
}

// spec returns a container that exits at once, in the version of the specification that containerd writes.
func (t runtimeTrial) spec(id string) specs.Spec {
	cgroup := "/" + id
	if t.systemd {
		cgroup = "system.slice:kelp:" + id
	}
	return specs.Spec{
		Version: specs.Version,
		Root:    &specs.Root{Path: "rootfs"},
		Process: &specs.Process{Args: []string{"/runc", "--version"}, Cwd: "/", Env: []string{"PATH=/"}},
		Mounts: []specs.Mount{
			{Destination: "/proc", Type: "proc", Source: "proc"},
			{Destination: "/dev", Type: "tmpfs", Source: "tmpfs"},
			{Destination: "/runc", Type: "bind", Source: t.runc, Options: []string{"bind", "ro"}},
		},
		Linux: &specs.Linux{
			CgroupsPath: cgroup,
			Namespaces:  []specs.LinuxNamespace{{Type: specs.MountNamespace}, {Type: specs.PIDNamespace}},
		},
	}
}
