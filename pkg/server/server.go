package server

import (
	"context"
	"errors"
	"os"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/localapi"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/membership"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/supervisor/names"
	"github.com/kelp-project/kelp/pkg/upgrade/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
	"github.com/kelp-project/kelp/pkg/version"
)

// startMemory is the memory use, in bytes, at which a server collects garbage for the first time.
const startMemory = 168 << 20

// Run runs a server until ctx is done or a component fails for good. It restarts the process if a
// component requests that. The source is where the configuration comes from. The guard is nil
// unless this version is on trial.
func Run(ctx context.Context, cfg config.Config, source reload.Source, r Recovery, guard *bootguard.Guard) error {
	restart, err := run(ctx, cfg, source, r, guard)
	if err == nil && restart {
		return process.Reexec()
	}
	return err
}

// run is Run, but reports whether to restart the process.
func run(ctx context.Context, cfg config.Config, source reload.Source, r Recovery, guard *bootguard.Guard) (restart bool, err error) {
	watchdog := process.StartWatchdog()
	defer watchdog.Stop()
	known, _, err := membership.Read(cfg.Paths())
	if err != nil {
		return false, err
	}
	if err := process.BypassProxy(known.Hosts(cfg)...); err != nil {
		return false, err
	}
	n, report, err := checkNow(ctx, cfg, source)
	if err != nil {
		return false, &reload.InvalidError{Err: err}
	}
	lock, err := preflight.Acquire(cfg)
	if err != nil {
		return false, err
	}
	defer lock.Release()
	process.DelayGC(startMemory, cfg.Debug)
	// kelp doctor finds the last start in the journal by this message.
	log.G(ctx).WithField("version", version.Version).WithField("node", cfg.Node.Name).WithField("path", cfg.DataDir).Info("starting kelp server")
	report.Log(ctx)
	if err = datastore.FinishSwap(cfg.Paths()); err == nil {
		err = r.run(ctx, cfg)
	}
	if err != nil || ctx.Err() != nil {
		return false, errors.Join(err, process.Cause(ctx))
	}
	opts := options{config: cfg, node: n, source: source}
	if opts.serversExpected, err = prepareDatastore(ctx, cfg); err != nil || ctx.Err() != nil {
		return false, errors.Join(err, process.Cause(ctx))
	}
	if opts.starts, err = metrics.CountStart(cfg.Paths().Starts); err != nil {
		log.G(ctx).WithError(err).Warn("failed to read start counter, kelp_starts_total restarts at 1")
	}
	if err := os.MkdirAll(cfg.Paths().Charts, 0o755); err != nil { // for the user, who copies archives there
		log.G(ctx).WithError(err).Warn("failed to create charts directory")
	}
	return supervise(ctx, opts, guard, watchdog)
}

// supervise runs the components until ctx is done or one of them fails for good. It reports whether
// to restart the process.
func supervise(ctx context.Context, opts options, guard *bootguard.Guard, watchdog *process.Watchdog) (bool, error) {
	inner, restart := process.NewRestart(ctx)
	opts.restart = restart.Request
	sys, err := newSubsystems(opts)
	if err != nil {
		return false, err
	}
	start := &progress{strict: guard != nil, onReady: func() {
		confirmVersion(ctx, opts.config, guard)
		sys.reloader.Ready(ctx)
	}}
	s, err := supervisor.New(components(sys), supervisor.Options{Changed: start.update, Restart: restart.Request})
	if err != nil {
		return false, err
	}
	start.alive = s.Alive
	sys.components.Set(s.Snapshot)
	watchdog.SetCheck(s.Alive)
	guard.SetPending(func() string { return s.Snapshot().Pending() })
	process.OnExit(func(component string, err error) bool {
		if opts.node != nil && component == names.Kubelet && opts.node.Kubelet.HandleExitRequest(ctx, err) {
			return true
		}
		return s.Fail(component, err)
	})
	socket := localapi.New(opts.config, pki.ServerURL(opts.config), s.Snapshot)
	sys.reloader.Register(socket.Handle)
	socket.Handle(machine.RestartPath, machine.RestartHandler(restart.Request))
	socket.Handle("/", sys.status)
	if err := socket.Listen(ctx); err != nil {
		return false, err
	}
	defer socket.Close()
	err = s.Run(inner)
	if (err != nil || process.Cause(ctx) != nil) && sys.clock.WentBack(ctx) {
		restart.Request() // the components may have failed because of the clock
	}
	return restart.Requested(ctx, err)
}

// confirmVersion records that this version works. If the guard rejects it, the previous version
// starts next and must find its own version file.
func confirmVersion(ctx context.Context, cfg config.Config, guard *bootguard.Guard) {
	if !guard.Confirm(ctx) {
		return
	}
	if err := preflight.WriteVersion(cfg); err != nil {
		log.G(ctx).WithError(err).Error("failed to write version file, downgrades are not detected")
	}
}
