package agent

import (
	"context"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/daemon"
	"github.com/kelp-project/kelp/pkg/daemon/fallback"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
)

// startMemory is the memory use, in bytes, at which an agent collects garbage for the first time.
const startMemory = 96 << 20

// Run runs an agent until ctx is done or a component fails for good. It restarts the process if a
// component requests that. The configuration does not contain the cluster's settings yet. The
// source is where it comes from. The guard is nil unless this version is on trial.
func Run(ctx context.Context, loaded config.Config, source reload.Source, guard *bootguard.Guard) error {
	keeper := fallback.New(fallback.Options{Config: loaded, Paths: loaded.Paths(), Source: source, OnTrial: guard != nil, Checks: InputChecks})
	loaded, source = keeper.Choose(ctx)
	s := &start{options{config: loaded, source: source}}
	return daemon.Run(ctx, loaded, daemon.Role{
		Name: "agent", StartMemory: startMemory, Identity: Identity(loaded), Inputs: keeper,
		Check: s.check, Prepare: s.prepare, Plan: s.plan,
	}, guard)
}

// Identity describes the start of an agent, for a comparison with what the machine remembers.
func Identity(cfg config.Config) identity.Start {
	return identity.Start{Paths: cfg.Paths(), HasData: atomicfile.Exists(cfg.Paths().ClusterFile), Joins: true}
}

// start has the steps of an agent's start, and what they find out.
type start struct{ options }

func (s *start) check(context.Context) (preflight.Report, error) {
	report, err := preflight.RunAfter(s.config, s.source.Last, preflight.Agent)
	if err == nil {
		s.member, err = join.NewMember(s.config)
	}
	if err != nil {
		return report, &reload.InvalidError{Err: err}
	}
	return report, nil
}

// prepare joins the cluster and completes the configuration.
func (s *start) prepare(ctx context.Context) error {
	loaded, origins := s.config, s.source.Origins
	cfg, err := joinCluster(ctx, s.member, loaded, origins)
	if err != nil {
		return err
	}
	known, _, err := membership.Read(cfg.Paths())
	if err != nil {
		return err
	}
	if err := process.BypassProxy(known.Hosts(cfg)...); err != nil {
		return err
	}
	s.config, s.servers, s.source.Origins = cfg, membership.APIs(known.Servers), origins.WithComputed(loaded, cfg)
	if s.node, err = node.New(ctx, cfg); err != nil {
		return err
	}
	if err := s.node.Check(); err != nil {
		return &reload.InvalidError{Err: reload.Locate(err, cfg, origins)}
	}
	return nil
}

func (s *start) plan(p daemon.Process) (daemon.Plan, error) {
	s.restart, s.starts, s.snapshot = p.Restart, p.Starts, p.Snapshot
	sys, err := newSubsystems(s.options)
	if err != nil {
		return daemon.Plan{}, err
	}
	return daemon.Plan{Config: s.config, APIURL: "https://" + apiAddress, Components: components(sys), Reloader: sys.reloader, Status: s.node.WithPaths(sys.status)}, nil
}

// joinCluster gets the cluster's settings and the certificates of this node from a server. It
// returns the complete configuration.
func joinCluster(ctx context.Context, member *join.Member, loaded config.Config, origins config.Origins) (config.Config, error) {
	cluster, err := member.FetchCluster(ctx)
	if err != nil {
		return loaded, err
	}
	cfg, err := settings.Complete(loaded, cluster.Settings, origins)
	if err != nil {
		return loaded, &reload.InvalidError{Err: err}
	}
	return cfg, member.EnsureCertificates(ctx, cfg, "https://"+apiAddress)
}
