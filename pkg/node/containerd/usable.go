package containerd

import (
	"context"
	"path/filepath"
	"slices"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"github.com/containerd/log"
)

// selfContained are the runtimes that need only their program. The others can fail for a while after a
// boot, for example until a driver is loaded, so they stay configured.
var selfContained = []string{crun, "youki"}

func (c *Containerd) runtimeTrial() runtimeTrial {
	p := c.cfg.Paths()
	return runtimeTrial{runc: filepath.Join(p.Bin, runc), dir: p.RunDir, state: p.ContainerdState, systemd: c.in.SystemdCgroup}
}

func defaultHandler(conf *srvconfig.Config) string {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "default_runtime_name"})
	handler, _ := value.(string)
	return handler
}

// runtimesOf returns the table of runtimes, by their handlers.
func runtimesOf(conf *srvconfig.Config) map[string]any {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "runtimes"})
	table, _ := value.(map[string]any) // Config creates it.
	return table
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
	for _, r := range found {
		chosenByUser := r.Handler == defaultHandler(conf) || r.Binary != binaryOf(conf, r.Handler)
		if chosenByUser || !slices.Contains(selfContained, r.Handler) {
			continue
		}
		if _, err := t.check(ctx, r.Binary); err != nil {
			log.G(ctx).WithError(err).WithField("name", r.Handler).Warn("runtime is installed, but not available to pods")
			delete(runtimesOf(conf), r.Handler)
		}
	}
}

// prepareRuntimes returns the configuration with the runtimes that work now, and their watch.
func (c *Containerd) prepareRuntimes(ctx context.Context, t runtimeTrial, dropIns []dropIn) (*srvconfig.Config, *runtimeWatch, error) {
	t.removeBundles()
	err := t.choose(ctx, c.cfg.Paths(), c.in.Runtimes)
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	if err != nil {
		log.G(ctx).WithError(err).Warn("choice of default runtime is not available, using runc unless a setting names a runtime")
	}
	if err := rememberSetting(c.cfg, c.in.Runtimes); err != nil {
		log.G(ctx).WithError(err).Warn("failed to record program of default runtime")
	}
	conf, err := c.configured(dropIns)
	if err != nil {
		return nil, nil, err
	}
	t.removeUnusable(ctx, conf, c.in.Runtimes)
	preferred := prefersCrun(c.cfg, dropIns)
	if preferred {
		preferCrun(conf)
	}
	if preferred && defaultHandler(conf) != crun {
		log.G(ctx).Warn("crun is missing or does not work, starting pods with runc")
	}
	watch := t.newWatch(conf, preferred)
	watch.crunFails.Store(binaryOf(conf, crun) == "")
	for program := range bundlesByRuntime(Bundles(t.state)) {
		c.keepHandler(conf, program)
	}
	if preferred {
		c.keepHandler(conf, crun)
	}
	return conf, watch, nil
}

// keepHandler adds the handler of a program that is gone or broken, but that pods may name. At its start, containerd
// fails to load the containers of a pod whose handler it lacks. These containers keep their own program.
func (c *Containerd) keepHandler(conf *srvconfig.Config, program string) {
	table := runtimesOf(conf)
	handler := filepath.Base(program)
	switch {
	case table[handler] != nil:
	case handler == crun:
		table[handler] = table[runc]
	default:
		in := Inputs{SystemdCgroup: c.in.SystemdCgroup, Runtimes: []Runtime{{Handler: handler, Type: runcShim, Binary: program}}}
		table[handler] = runtimeTable(c.cfg.Paths(), in)[handler]
	}
}
