package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// locateAll records where the repositories of the snapshot are now.
func (r recovery) locateAll(ctx context.Context) error {
	all, err := r.Repositories.List(ctx)
	if err != nil {
		return err
	}
	for _, repo := range all {
		if repo.Epoch == r.Epoch || r.Submitted[repo.Claim] {
			continue // a job may be using it
		}
		at, err := r.locate(ctx, repo)
		if err != nil {
			return fmt.Errorf("find backups of %s: %w", repo.Claim, err)
		}
		if err := r.Repositories.Change(ctx, repo, func(now *repository.Record) { now.Location, now.Grant = at, nil }); ignoreDeleted(err) != nil {
			return err
		}
	}
	return nil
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
	list, err := r.Volumes(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(all, func(_ string, repo repository.Record) bool { return repo.Epoch == r.Epoch }) // made since the restore
	byVolume := repository.ByVolume(all)
	var failed []error
	for _, v := range list {
		if backups := byVolume[v.PV.Name]; len(backups) > 0 && !v.Ephemeral() && !r.Submitted[v.Name()] {
			if err := r.submitOne(ctx, v, backups); err != nil {
				failed = append(failed, err)
			} else {
				r.Submitted[v.Name()] = true
			}
		}
	}
	if len(failed) > 0 || r.RollBack {
		return errors.Join(failed...)
	}
	return r.submitUnbound(ctx, byVolume)
}

// locate returns where a repository is now.
func (r recovery) locate(ctx context.Context, repo repository.Record) (repository.Location, error) {
	at, from := repo.Location, repository.Location{Server: r.own.Server, Path: r.From.Path}
	if from.Path != "" && !from.Same(at) && repo.Move == "" {
		if found, err := r.Stores.Has(ctx, from, repo.Name); found || err != nil {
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

// pick returns the backup for a volume, and whether it may replace existing data until the order
// expires. Both lists are the newest first, and all is not empty.
func (r recovery) pick(all, usable []repository.Stored) (_ repository.Stored, replace bool) {
	preferred := slices.Concat(usable, all)
	if !r.RollBack || r.drill { // a drill rolls back only to replace the data of the previous one
		return preferred[0], r.RollBack
	}
	for _, b := range preferred {
		before := r.Saved.IsZero() || !b.Time.After(r.Saved)
		standsIn := r.Snapshot == "" && before
		if b.Set == r.Snapshot || standsIn {
			return b, true
		}
	}
	return preferred[0], false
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
	usable, err := usableOf(ctx, r.Cluster, backups)
	if err != nil {
		return err
	}
	b, replace := r.pick(backups, usable)
	t.Recovery, t.Repository, t.Backup, t.Target = true, b.Repository.Name, b.Backup, t.Source
	t.IfMissing, t.Expires = !replace, r.Expires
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
