package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Recover submits the restores of a requested Recovery, if there is one. It tries until it succeeds or
// ctx is done.
func Recover(ctx context.Context, cfg config.Config, documents *state.Store, stores *repository.Stores) error {
	paths := cfg.Paths()
	r := recovery{stores: stores, hasNode: !cfg.Components.DisableAgent}
	if found, err := atomicfile.ReadJSON(paths.VolumeRecovery, &r.Recovery); err != nil || !found {
		return err
	}
	epoch, err := fencing.Current(paths)
	if err != nil {
		return err
	}
	if epoch.ID != r.Epoch {
		return atomicfile.Remove(paths.VolumeRecovery)
	}
	if r.own, err = volumes.DirectoryOf(cfg); err != nil {
		return err
	}
	r.Expires = epoch.At.Add(volumes.RollBackPeriod)
	if r.Submitted == nil {
		r.Submitted = map[string]bool{}
	}
	saved := len(r.Submitted)
	err = poll.Retry(ctx, "failed to start restore of volumes, retrying", poll.Backoff{Min: time.Second}, func(ctx context.Context) (err error) {
		r.Cluster, err = volumes.Connect(documents, pki.KubeconfigOf(paths, pki.Kelp))
		if err == nil {
			err = r.submitAll(ctx)
		}
		if len(r.Submitted) > saved && volumes.RequestRecovery(paths, r.Recovery) == nil {
			saved = len(r.Submitted)
		}
		return err
	})
	if err != nil || ctx.Err() != nil {
		return nil // kelp stops
	}
	return atomicfile.Remove(paths.VolumeRecovery)
}

// recovery is a Recovery on the server that restored the snapshot.
type recovery struct {
	volumes.Recovery
	*volumes.Cluster
	stores  *repository.Stores
	own     repository.Location // the snapshot directory of this server
	hasNode bool
}

// submitAll submits a restore for each volume with a backup. It is safe to repeat.
func (r recovery) submitAll(ctx context.Context) error {
	all, err := r.Repositories.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	if gone, err := r.Gone(ctx, r.own.Server); gone || err != nil {
		return errors.Join(errors.New("this server is not registered yet"), err)
	}
	for name, repo := range all {
		if repo.Location, err = r.locate(ctx, repo); err != nil {
			return fmt.Errorf("find backups of %s: %w", repo.Claim, err)
		}
		all[name] = repo
		if err := r.Repositories.Change(ctx, repo, func(now *repository.Record) { now.Location, now.Grant = repo.Location, nil }); ignoreDeleted(err) != nil {
			return err
		}
	}
	list, err := r.Volumes(ctx)
	if err != nil {
		return err
	}
	var failed []error
	for _, v := range list {
		if backups := repository.BackupsOf(all, func(x repository.Record) bool { return x.Volume == v.PV.Name }); len(backups) > 0 && !v.Ephemeral() && !r.Submitted[v.Name()] {
			if err := r.submitOne(ctx, v, backups); err != nil {
				failed = append(failed, err)
			} else {
				r.Submitted[v.Name()] = true
			}
		}
	}
	return errors.Join(failed...)
}

// locate returns where a repository is now.
func (r recovery) locate(ctx context.Context, repo repository.Record) (repository.Location, error) {
	at, from := repo.Location, repository.Location{Server: r.own.Server, Path: r.From.Path}
	if from.Path != "" && !from.Same(at) && repo.Move == "" {
		if found, err := r.stores.Has(ctx, from, repo.Name); found || err != nil {
			return from, err
		}
	}
	switch {
	case at.InBucket():
		at.Server = r.own.Server
	case slices.Contains(r.Lost, at.Server):
		return r.own, nil // the error of the restore then names the place to which the user must copy it
	}
	return at, nil
}

// mayReplace reports whether a backup may replace a volume that exists. InSnapshot is whether it belongs
// to the restored snapshot.
func (r recovery) mayReplace(inSnapshot bool, now time.Time) bool {
	snapshotLacksVolume := r.Snapshot != "" && !inSnapshot // its backup is older than the snapshot
	expired := !r.Expires.IsZero() && now.After(r.Expires)
	return r.RollBack && !snapshotLacksVolume && !expired
}

func (r recovery) submitOne(ctx context.Context, v volumes.Volume, backups []repository.Stored) error {
	op, err := r.Operations.Get(ctx, operation.TransferName(v.Name()))
	inThisEpoch := op.Accepted && op.Epoch == r.Epoch
	if err != nil || inThisEpoch {
		return err // submitted before, or the user was faster
	}
	t, err := r.TransferOf(ctx, v)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(backups, func(b repository.Stored) bool { return b.Set == r.Snapshot })
	b := backups[max(i, 0)]
	t.Recovery, t.Repository, t.Backup, t.Target = true, b.Repository.Name, b.Backup, t.Source
	t.IfMissing, t.Expires = !r.mayReplace(i >= 0, time.Now()), r.Expires
	t.Lost = t.Lost || slices.Contains(r.Lost, t.Source)
	if t.Lost {
		t.Target = r.own.Server
		if !r.hasNode {
			return nil // kelp volume restore --lost does it when the cluster has a node
		}
	}
	op = operation.NewTransfer(operation.Restore, t)
	op.Accepted, op.Epoch = true, r.Epoch
	return r.Operations.Submit(ctx, op)
}
