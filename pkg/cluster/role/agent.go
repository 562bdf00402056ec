package role

import (
	"context"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Former is what BecomeAgent needs to know about the server that a machine was.
type Former struct {
	SnapshotDir string
	Save        SaveFunc
}

// BecomeAgent saves a snapshot of a server that has left, registers it as an agent, and then deletes its
// keys and its datastore. It waits for the cluster, and can be repeated after an interruption. Configure
// returns the machine's configuration with the cluster's settings.
func BecomeAgent(ctx context.Context, loaded config.Config, former Former, configure func(join.Cluster) (config.Config, error)) error {
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := checkLeft(asking, loaded); err != nil {
		return err
	}
	if err := CheckToken(loaded, Agent); err != nil {
		return err
	}
	member, err := join.NewMember(loaded)
	if err != nil {
		return err
	}
	lock, err := datadir.Acquire(loaded.DataDir)
	if err != nil {
		return err
	}
	defer lock.Release()
	paths := loaded.Paths()
	// With this file the machine never starts as a server again. It is deleted last.
	if !atomicfile.Exists(paths.Removed) {
		if err := atomicfile.Write(paths.Removed, []byte(time.Now().UTC().Format(time.RFC3339)+"\n"), 0o600); err != nil {
			return err
		}
	}
	if _, err := saveSnapshots(ctx, paths, former.Save); err != nil {
		return err
	}
	log.G(ctx).Info("joining cluster again as an agent")
	if err := member.ReturnAsAgent(ctx, configure); err != nil {
		return err
	}
	if err := identity.UpdateKnown(paths, fencing.Known{}); err != nil {
		log.G(ctx).WithError(err).Warn("failed to update identity record")
	}
	if err := retireServer(ctx, loaded, paths, former); err != nil {
		return err
	}
	log.G(ctx).WithField("path", paths.DataDir).Info("deleted the keys and the datastore of the former server")
	return nil
}

// retireServer deletes the data of the server if its snapshots still exist, or can be saved again.
func retireServer(ctx context.Context, cfg config.Config, p config.Paths, former Former) error {
	saved, err := saveSnapshots(ctx, p, former.Save)
	if err != nil {
		return err
	}
	saved.log(ctx)
	return removeServerData(cfg, p, former.SnapshotDir)
}

// RemoveKeys deletes the cluster's keys from an agent whose change to a server was interrupted.
func RemoveKeys(cfg config.Config) error {
	if Of(cfg) != Agent || !hasKeys(cfg.Paths()) {
		return nil
	}
	lock, err := datadir.Acquire(cfg.DataDir)
	if err != nil {
		return err
	}
	defer lock.Release()
	if Of(cfg) != Agent { // the change was still in progress
		return nil
	}
	// Of takes files that it cannot read for missing. Data is unreadable without the keys.
	if dirs, err := datastore.Dirs(cfg.Paths()); err != nil || len(dirs) > 0 {
		return err
	}
	return removeKeys(cfg)
}
