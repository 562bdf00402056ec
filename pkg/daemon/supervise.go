package daemon

import (
	"context"
	"net/http"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/daemon/fallback"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
)

// Plan is what a process runs.
type Plan struct {
	Config     config.Config // complete
	APIURL     string        // where this machine reaches the API
	Components []supervisor.Component
	Reloader   *reload.Reloader
	Status     http.Handler // health checks and metrics

	// Known returns what the identity record of a server says about its cluster. It may be nil.
	Known func() (fencing.Known, error)
	// Confirmed is called when the start is complete and this version stays. It may be nil.
	Confirmed func(context.Context)
	// HandleExit reports whether it has handled a component's request to exit the process. It may be
	// nil.
	HandleExit func(ctx context.Context, component string, err error) bool
	// RestartHelps reports whether to restart the process after a failure. It may be nil.
	RestartHelps func(context.Context) bool
}

// supervise runs the components of a role. It reports whether to restart the process.
func supervise(ctx context.Context, role Role, starts uint64, guard *bootguard.Guard, watchdog *process.Watchdog) (bool, error) {
	inner, restart := process.NewRestart(ctx)
	var s *supervisor.Supervisor // set before anything runs that calls Snapshot
	snapshot := func() supervisor.Snapshot { return s.Snapshot() }
	plan, err := role.Plan(Process{Restart: restart.Request, Starts: starts, Snapshot: snapshot})
	if err != nil {
		return false, err
	}
	start := &progress{strict: guard != nil, onReady: func() {
		if err := remember(role.Identity, plan); err != nil {
			log.G(ctx).WithError(err).Warn("failed to write identity record, a missing data directory is not detected")
		}
		if guard.Confirm(ctx) {
			plan.confirm(ctx)
			role.Inputs.EndTrial()
		}
		plan.Reloader.Ready(ctx)
	}}
	components := role.Inputs.Observe(plan.Components, fallback.Process{
		Restart:  restart.Request,
		Stopping: func() bool { return inner.Err() != nil },
		Snapshot: snapshot,
		Settings: plan.Reloader,
	})
	if s, err = supervisor.New(components, supervisor.Options{Changed: start.update, Restart: restart.Request}); err != nil {
		return false, err
	}
	start.alive = s.Alive
	watchdog.SetCheck(s.Alive)
	guard.SetPending(func() string { return s.Snapshot().Pending() })
	process.OnExit(func(component string, err error) bool {
		if plan.HandleExit != nil && plan.HandleExit(ctx, component, err) {
			return true
		}
		role.Inputs.RecordExit(ctx, component, err)
		return s.Fail(component, err)
	})
	socket := localapi.New(plan.Config, plan.APIURL, s.Snapshot)
	plan.Reloader.Register(socket.Handle)
	socket.Handle(machine.RestartPath, machine.RestartHandler(restart.Request))
	socket.Handle("/", plan.Status)
	if err := socket.Listen(ctx); err != nil {
		return false, err
	}
	defer socket.Close()
	err = s.Run(inner)
	role.Inputs.Close(ctx)
	if (err != nil || process.Cause(ctx) != nil) && plan.RestartHelps != nil && plan.RestartHelps(ctx) {
		restart.Request()
	}
	return restart.Requested(ctx, err)
}

// confirm deletes what only the previous version needs, and calls Confirmed.
func (p Plan) confirm(ctx context.Context) {
	if err := formats.Confirm(p.Config.Paths()); err != nil {
		log.G(ctx).WithError(err).Error("failed to complete the migration of the data directory, retrying at the next start")
	}
	if err := installation.At(p.Config.Paths()).Confirm(ctx); err != nil {
		log.G(ctx).WithError(err).Warn("failed to update unit and scripts, retrying at the next start")
	}
	if p.Confirmed != nil {
		p.Confirmed(ctx)
	}
}

// remember records where the data of this machine is.
func remember(start identity.Start, plan Plan) (err error) {
	var known fencing.Known
	if plan.Known != nil {
		if known, err = plan.Known(); err != nil {
			return err
		}
	}
	return identity.Remember(start.Paths, start.Restore, known)
}
