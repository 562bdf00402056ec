package daemon

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/daemon/fallback"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/clock"
	"github.com/kelp-project/kelp/pkg/process/container"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/version"
)

// Role is what a server or an agent does during a start. Run calls its functions in this order.
type Role struct {
	Name string // server or agent
	// StartMemory is the memory use, in bytes, at which garbage is collected for the first time.
	StartMemory int64
	// Identity is compared with what the machine remembers, before anything else.
	Identity identity.Start
	// Inputs records the inputs of the components, and falls back to them.
	Inputs *fallback.Keeper
	// Check validates the configuration and the machine. It changes nothing.
	Check func(context.Context) (preflight.Report, error)
	// Prepare gets the data ready for the components, while the data directory is locked.
	Prepare func(context.Context) error
	// Plan returns what to run. It starts nothing.
	Plan func(Process) (Plan, error)
}

// Process is what components know about the process that runs them.
type Process struct {
	Restart  func()                     // restarts the process
	Starts   uint64                     // how often kelp has started, for metrics
	Snapshot func() supervisor.Snapshot // the state of the components
}

// Run runs a server or an agent until ctx is done or an essential component fails. It restarts the
// process if a component requests that. The guard is nil unless this version is on trial.
func Run(ctx context.Context, cfg config.Config, role Role, guard *bootguard.Guard) error {
	restart, err := run(ctx, cfg, role, guard)
	stopped := restart || ctx.Err() != nil // after other errors, the caller may run another configuration
	if stopped && process.LeaveStuckThreads(ctx) {
		log.G(ctx).Warn("exiting without waiting for a disk that does not respond")
		return err
	}
	if err == nil && restart {
		return process.Reexec()
	}
	return err
}

// run is Run, but reports whether to restart the process.
func run(ctx context.Context, cfg config.Config, role Role, guard *bootguard.Guard) (restart bool, err error) {
	watchdog := process.StartWatchdog()
	defer watchdog.Stop()
	if err := identity.Admit(role.Identity); err != nil {
		return false, err
	}
	clock.Resume(ctx, cfg.DataDir, version.Made())
	report, err := role.Check(ctx)
	if err != nil {
		return false, err
	}
	lock, err := datadir.Acquire(cfg.DataDir)
	if err != nil {
		return false, err
	}
	defer lock.Release()
	process.DelayGC(role.StartMemory, cfg.ProfilingEnabled())
	entry := log.G(ctx).WithField("version", version.Version).WithField("path", cfg.DataDir)
	if cfg.Node.Name != "" { // an agent completes its configuration later
		entry = entry.WithField("node", cfg.Node.Name)
	}
	entry.Info("starting kelp " + role.Name)
	report.Log(ctx)
	if !cfg.Components.DisableAgent {
		// The control plane runs without it, and the kubelet reports its own failure.
		if err := container.LeaveRootCgroup(ctx); err != nil {
			log.G(ctx).WithError(err).Warn("failed to prepare the cgroup of the container for pods")
		}
	}
	if err := formats.MigrateDirectory(ctx, cfg); err != nil {
		return false, err
	}
	restore := prepareChildren(ctx, cfg.Paths())
	defer restore()
	if err := role.Prepare(ctx); ctx.Err() != nil { // stopped while waiting for a server or a datastore
		return false, process.Cause(ctx)
	} else if err != nil {
		return false, err
	}
	starts, err := metrics.CountStart(cfg.Paths().Starts)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to read start counter, kelp_starts_total restarts at 1")
	}
	return supervise(ctx, role, starts, guard, watchdog)
}
