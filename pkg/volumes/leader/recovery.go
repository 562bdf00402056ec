package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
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
		if err := r.Repositories.Change(ctx, repo, func(now *repository.Record) { now.Location, now.Grant = at, nil }); repository.IgnoreDeleted(err) != nil {
			return err
		}
	}
	return nil
}

// submitAll submits a restore for each volume that can need one. It is safe to repeat. Searched is whether
// all backups are known.
func (r recovery) submitAll(ctx context.Context, searched bool) error {
	list, err := r.Volumes(ctx)
	if err != nil {
		return err
	}
	unbound, err := r.unboundClaims(ctx)
	if err != nil || len(unbound)+len(list) == 0 {
		return err
	}
	if gone, err := r.Gone(ctx, r.own.Server); gone || err != nil {
		return errors.Join(errors.New("this server is not registered yet"), err)
	}
	found, err := r.FindCopies(ctx, volumes.Search{Afresh: true, Lost: r.Lost})
	if err != nil {
		return err
	}
	var failed []error
	for _, v := range list {
		all := r.earlier(found.Of(v.Name()))
		mayBeHidden := searched && len(found.Unasked(v.Name())) > 0
		if v.Ephemeral() || r.Submitted[v.Name()] || !r.mayNeed(v, all, mayBeHidden) {
			continue
		}
		if err := r.submitOne(ctx, v, all); err != nil {
			failed = append(failed, err)
		} else {
			r.Submitted[v.Name()] = true
		}
	}
	if len(failed) > 0 || r.RollBack {
		return errors.Join(failed...)
	}
	return r.submitUnbound(ctx, found, unbound)
}

// earlier returns the copies without the backups that were made since the restore.
func (r recovery) earlier(all []copies.Copy) []copies.Copy {
	return slices.DeleteFunc(slices.Clone(all), func(c copies.Copy) bool {
		return c.Kind == copies.Backup && c.Backup.Repository.Epoch == r.Epoch
	})
}

// takesOnlyBackups reports whether the recovery ignores directories and the trash. A drill would find those
// of earlier drills, which prove nothing.
func (r recovery) takesOnlyBackups() bool { return r.drill || r.Prefer == copies.PreferBackup }

// mayNeed reports whether a volume gets a restore. That does nothing if the directory exists. Without a
// backup, it needs another copy, or a node that may have one and has not responded yet.
func (r recovery) mayNeed(v volumes.Volume, all []copies.Copy, mayBeHidden bool) bool {
	if slices.ContainsFunc(all, func(c copies.Copy) bool { return c.Kind == copies.Backup && c.IsOf(v.Identity()) }) {
		return true
	}
	if r.takesOnlyBackups() || volumedir.IsStatic(v.PV) {
		return false
	}
	choice, err := copies.Choose(all, copies.Rule{Of: v.Identity()})
	if err != nil {
		return mayBeHidden
	}
	return choice.Taken.State != copies.InUse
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
		at.Server = r.own.Server
		if found, err := r.Stores.Has(ctx, at, repo.Name); found || err != nil { // in the directory of the cluster
			return at, err
		}
		return r.own, nil // the error of the restore then names the place to which the user must copy it
	}
	return at, nil
}

// pick returns the backup for a volume, and whether it may replace existing data until the order
// expires. The choice is empty without a backup.
func (r recovery) pick(all []copies.Copy, v copies.Identity) (_ copies.Choice, replace bool) {
	newest := copies.Rule{Wants: copies.Backup, Of: v}
	if r.RollBack && !r.drill { // a drill rolls back only to replace the data of the previous one
		saved := newest
		saved.Snapshot = r.Snapshot
		if r.Snapshot == "" {
			saved.Before = r.Saved
			saved.Among = r.Listed
		}
		if choice, err := orRefused(copies.Choose(all, saved)); err == nil {
			return choice, true
		}
	}
	choice, err := orRefused(copies.Choose(all, newest))
	return choice, r.RollBack && r.drill && err == nil
}

// orRefused turns the refusal of a backup that is not consistent into the choice of that backup. Its transfer chooses
// again, and fails with the command that names the backup. Without a transfer, nothing would tell the user.
func orRefused(choice copies.Choice, err error) (copies.Choice, error) {
	var refusal copies.NotConsistentError
	if !errors.As(err, &refusal) {
		return choice, err
	}
	choice.Taken = refusal.Backup
	return choice, nil
}

func (r recovery) submitOne(ctx context.Context, v volumes.Volume, all []copies.Copy) error {
	op, err := r.Operations.Get(ctx, operation.TransferName(v.Name()))
	inThisEpoch := op.Accepted && op.Epoch == r.Epoch && op.Kind != operation.Rebind && op.Kind != operation.Convert
	if err != nil || inThisEpoch {
		return err // submitted before, or the user was faster
	}
	t, err := planning.For(r.Cluster).TransferOf(ctx, v)
	if err != nil {
		return err
	}
	choice, replace := r.pick(all, v.Identity())
	if replace { // A rollback keeps this choice. Other restores choose again.
		intact, err := r.CheckDoubted(ctx, choice, time.Now(), nil)
		if err != nil {
			return err
		}
		if intact != nil {
			choice = copies.Choice{Taken: *intact}
		}
	}
	if choice.Taken.Kind == copies.Backup {
		t.Take(choice)
	}
	t.Target = t.Source
	t.IfMissing = !replace
	t.Expires = r.Expires
	t.Lost = t.Lost || slices.Contains(r.Lost, t.Source)
	if t.Lost {
		t.Target = r.own.Server
		if !r.hasNode {
			return nil // kelp volume restore --lost does it when the cluster has a node
		}
	}
	return r.submit(ctx, t)
}

// submit submits a transfer of the recovery. It chooses its copy again when its node has responded.
func (r recovery) submit(ctx context.Context, t operation.Transfer) error {
	t.Recovery = true
	t.BackupsOnly = r.takesOnlyBackups() || volumedir.IsStaticName(t.Directory)
	t.PassedOver = nil
	t.Released = nil
	op := operation.NewTransfer(operation.Restore, t)
	op.Accepted = true
	op.Epoch = r.Epoch
	return r.Operations.Submit(ctx, op)
}
