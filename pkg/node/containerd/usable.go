package containerd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// trialInterval is the time between two trials of a default runtime that starts no container.
const trialInterval = time.Minute

// selfContained are the runtimes that need only their program. The others can fail for a while after a
// boot, for example until a driver is loaded, so they stay configured.
var selfContained = []string{"crun", "youki"}

func (c *Containerd) runtimeTrial() runtimeTrial {
	p := c.cfg.Paths()
	return runtimeTrial{runc: filepath.Join(p.Bin, runc), dir: p.RunDir, systemd: c.in.SystemdCgroup}
}

func defaultHandler(conf *srvconfig.Config) string {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "default_runtime_name"})
	handler, _ := value.(string)
	return handler
}

// binaryOf returns the program of a runtime that is compatible with runc's command line, or "".
func binaryOf(conf *srvconfig.Config, handler string) string {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "runtimes", handler, "options", "BinaryName"})
	binary, _ := value.(string)
	return binary
}

// removeUnusable removes the runtimes that kelp has found on the host, and that start no container. That
// is no problem of kelp: they can be there for another program, such as Podman.
func (t runtimeTrial) removeUnusable(ctx context.Context, conf *srvconfig.Config, found []Runtime) {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "runtimes"})
	table, _ := value.(map[string]any)
	for _, r := range found {
		chosenByUser := r.Handler == defaultHandler(conf) || r.Binary != binaryOf(conf, r.Handler)
		if chosenByUser || !slices.Contains(selfContained, r.Handler) {
			continue
		}
		if err := t.check(ctx, r.Binary); err != nil {
			log.G(ctx).WithError(err).WithField("name", r.Handler).Warn("runtime is installed, but not available to pods")
			delete(table, r.Handler)
		}
	}
}

// checkDefault returns a problem if the default runtime starts no container.
func (t runtimeTrial) checkDefault(ctx context.Context, conf *srvconfig.Config) error {
	handler := defaultHandler(conf)
	binary := binaryOf(conf, handler)
	if binary == "" || binary == t.runc {
		return nil
	}
	err := t.check(ctx, binary)
	if err == nil {
		return nil
	}
	return health.Problem{
		Code: health.RuntimeUnusable, Object: handler,
		Cause: fmt.Sprintf("no pod can start with the default runtime %s: %v", handler, err),
	}
}

// reportDefault reports the problem of the default runtime until it starts a container, or ctx ends.
func (t runtimeTrial) reportDefault(ctx context.Context, conf *srvconfig.Config) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	loop := poll.Loop{Every: trialInterval, Warning: "default runtime does not work"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		err := t.checkDefault(ctx, conf)
		health.Report(ctx, health.RuntimeUnusable, err)
		if err == nil {
			stop()
		}
		return err
	})
}
