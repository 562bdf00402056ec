package server

import (
	"context"
	"os"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/rejoin"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/daemon"
	"github.com/kelp-project/kelp/pkg/daemon/fallback"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
)

// startMemory is the memory use, in bytes, at which a server collects garbage for the first time.
const startMemory = 168 << 20

// Run runs a server until ctx is done or a component fails for good. It restarts the process if a
// component requests that. The source is where the configuration comes from. The guard is nil
// unless this version is on trial.
func Run(ctx context.Context, cfg config.Config, source reload.Source, r Recovery, guard *bootguard.Guard) error {
	if err := r.recoverKeys(ctx, cfg); err != nil {
		return err
	}
	cfg, err := r.restoreFirst(ctx, cfg, &source)
	if err != nil {
		return err
	}
	keeper := fallback.New(fallback.Options{Config: cfg, Paths: cfg.Paths(), Source: source, OnTrial: guard != nil, Checks: InputChecks})
	cfg, source = keeper.Choose(ctx)
	s := &start{options: options{config: cfg, source: source, onTrial: guard != nil}, recovery: r}
	return daemon.Run(ctx, cfg, daemon.Role{
		Name: "server", StartMemory: startMemory, Identity: Identity(cfg, r), Inputs: keeper,
		Check: s.check, Prepare: s.prepare, Plan: s.plan,
	}, guard)
}

// Identity describes the start of a server, for a comparison with what the machine remembers.
func Identity(cfg config.Config, r Recovery) identity.Start {
	return identity.Start{
		Paths: cfg.Paths(), Server: true, Restore: r.Restore, Joins: cfg.Server != "" || cfg.Datastore.Endpoint != "",
		HasData: datastore.HasCluster(cfg),
	}
}

// start has the steps of a server's start, and what they find out.
type start struct {
	options
	recovery Recovery
}

func (s *start) check(ctx context.Context) (report preflight.Report, err error) {
	known, _, err := membership.Read(s.config.Paths())
	if err != nil {
		return report, err
	}
	if err := process.BypassProxy(known.Hosts(s.config)...); err != nil {
		return report, err
	}
	if s.node, report, err = checkNow(ctx, s.config, s.source); err != nil {
		return report, &reload.InvalidError{Err: err}
	}
	return report, nil
}

func (s *start) prepare(ctx context.Context) (err error) {
	paths := s.config.Paths()
	if err := datastore.FinishSwap(paths); err != nil {
		return err
	}
	if err := s.isolate(ctx); err != nil {
		return err
	}
	cfg := s.effective(s.config)
	if err := s.recovery.run(ctx, cfg); err != nil || ctx.Err() != nil {
		return err
	}
	if s.serversExpected, err = prepareDatastore(ctx, cfg); err != nil {
		return err
	}
	if err := os.MkdirAll(paths.Charts, 0o755); err != nil { // for the user, who copies archives there
		log.G(ctx).WithError(err).Warn("failed to create charts directory")
	}
	return nil
}

func (s *start) plan(p daemon.Process) (daemon.Plan, error) {
	s.restart, s.starts, s.snapshot = p.Restart, p.Starts, p.Snapshot
	sys, err := newSubsystems(s.options)
	if err != nil {
		return daemon.Plan{}, err
	}
	return daemon.Plan{
		Config: s.config, APIURL: pki.ServerURL(s.config), Components: components(sys), Reloader: sys.reloader, Status: sys.history.WithViews(sys.alerts.sender.WithTrial(sys.node.WithPaths(sys.status), sys.reloader.Refresh)),
		Confirmed: s.writeVersion, Known: func() (fencing.Known, error) { return rejoin.Known(s.config) },
		HandleExit: func(ctx context.Context, component string, err error) bool {
			return s.node != nil && component == names.Kubelet && s.node.Kubelet.HandleExitRequest(ctx, err)
		},
		RestartHelps: sys.clock.WentBack, // the components may have failed because of the clock
	}, nil
}

// writeVersion records that this version works. Until then the previous version may start next, and
// must find its own version file.
func (s *start) writeVersion(ctx context.Context) {
	if err := datadir.WriteVersion(s.config.Paths()); err != nil {
		log.G(ctx).WithError(err).Error("failed to write version file, downgrades are not detected")
	}
}
