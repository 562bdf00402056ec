package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// adoptInterval is the time between two steps of an Adoption.
const adoptInterval = 5 * time.Second

// Adoption gives the cluster the directory that a setup of format 7 or older wrote to each server.
type Adoption struct {
	Server    Server
	Documents *state.Store
	// Migrated reports whether all servers have confirmed this format. The previous version, to which a server
	// can return until then, rejects the new setting.
	Migrated func(context.Context) (bool, error)
}

// Run returns when this server's drop-in names no directory that is left to adopt, or when ctx ends.
func (a Adoption) Run(ctx context.Context) {
	defer health.Report(ctx, health.SnapshotDirectory, nil)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	loop := poll.Loop{Every: adoptInterval, Backoff: poll.Backoff{Min: adoptInterval, Max: time.Minute}}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		done, err := a.step(ctx)
		if done {
			stop()
		}
		return err
	})
}

func (a Adoption) step(ctx context.Context) (done bool, _ error) {
	cfg := a.Server.Running()
	own, err := a.Server.describe()
	if err != nil {
		return false, err
	}
	copied, err := drill.Current(cfg.Paths())
	if err != nil {
		return false, err
	}
	hasDirectory := own.Dir != "" && cfg.Snapshots.Dir != ""
	if !hasDirectory || cfg.S3.Enabled() || cfg.Datastore.Endpoint != "" || copied != nil {
		return true, nil
	}
	if cfg.Snapshots.SharedDir != "" {
		err := a.Server.follow(cfg)
		return err == nil, err
	}
	if migrated, err := a.Migrated(ctx); err != nil || !migrated {
		return false, err
	}
	return false, a.propose(ctx, cfg)
}

// propose sets the directory of the cluster if the servers agree, and otherwise reports what they name.
func (a Adoption) propose(ctx context.Context, cfg config.Config) error {
	c, err := Connect(ctx, cfg, a.Documents)
	if err != nil {
		return err
	}
	named := map[string]string{}
	for _, server := range c.servers() {
		found, err := c.ask(ctx, server, stepDescribe, Plan{})
		if err != nil {
			return err
		}
		if !found.Joined {
			c.hasFirst = true
		}
		if found.HasDropIn {
			named[server.Name] = found.Dir
		}
	}
	dir := backup.CommonDirectory(named)
	if dir == "" {
		err := errDifferent(named)
		health.Report(ctx, health.SnapshotDirectory, err)
		return err
	}
	health.Report(ctx, health.SnapshotDirectory, nil)
	if err := c.write(ctx, Plan{Settings: map[string][]string{sharedDirFlag: {dir}}}); err != nil {
		return err
	}
	log.G(ctx).WithField("path", dir).Info("adopted backup directory for the cluster")
	return nil
}

func errDifferent(named map[string]string) error {
	var parts []string
	for _, server := range slices.Sorted(maps.Keys(named)) {
		parts = append(parts, fmt.Sprintf("%s on %s", cmp.Or(named[server], "none"), server))
	}
	return health.Problem{
		Code: health.SnapshotDirectory, Severity: health.Warning,
		Cause:  fmt.Sprintf("the cluster has no common backup directory, because the servers name different ones in %s: %s", dropInName, strings.Join(parts, ", ")),
		Remedy: "choose one with kelp snapshot setup DIRECTORY; or to keep them, move snapshots.dir to config.yaml and delete that file",
	}
}

// follow removes the directory of the cluster from the drop-in, unless the server would then use another one.
func (s Server) follow(cfg config.Config) error {
	r, err := s.prepareRelease()
	owner := store.OwnerOf(cfg)
	if err != nil || !r.needed || !owner.Shares() || overrides(r.dir, cfg.Snapshots.SharedDir) {
		return err
	}
	// A server that has never saved a snapshot has no marker yet, if the directory is on a disk of its own.
	if owner.CheckMounted() == nil {
		if err := owner.Dir.Mark(); err != nil {
			return err
		}
	}
	return r.to.write(r.content)
}
