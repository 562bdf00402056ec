package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// prune deletes the data that no set needs. A repository that fails waits for the next prune.
func (c *controller) prune(ctx context.Context) error {
	release, err := c.locks.acquire(ctx, string(operation.Prune))
	if err != nil {
		return err
	}
	defer release()
	judged, err := retention.For(c.InEpoch(c.epoch)).JudgeRepositories(ctx, "")
	if err != nil {
		return err
	}
	all := judged.Repositories()
	fates := judged.Fates()
	lineages := repository.LineagesOf(slices.Collect(maps.Values(all)))
	var failed []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		c.notePostponed(r, fates)
		if r.Lost || judged.IsMoving(r) || isTidy(r, fates) {
			continue
		}
		var related []string
		for _, other := range all {
			if other.Claim == r.Claim || lineages.Of(other) == lineages.Of(r) {
				related = append(related, other.Name)
			}
		}
		if err := c.pruneOne(ctx, r, related); err != nil {
			failed = append(failed, fmt.Errorf("delete old backups of %s: %w", r.Claim, err))
		}
	}
	return errors.Join(failed[:min(len(failed), 10)]...)
}

// isTidy reports whether a repository contains only backups that stay.
func isTidy(r repository.Record, fates map[copies.ID]volumedir.Fate) bool {
	hasExpired := slices.ContainsFunc(r.Backups, func(b repository.Backup) bool { return fates[copies.BackupID(b.ID)].Allows(false) })
	return r.HasBackups() && !r.Untidy && !hasExpired
}

// notePostponed records whether a backup of a repository stays only because of a restore or a move.
func (c *controller) notePostponed(r repository.Record, fates map[copies.ID]volumedir.Fate) {
	for _, b := range r.Backups {
		if fates[copies.BackupID(b.ID)].Why == volumedir.WhyInTransfer {
			c.prunePostponed.Store(true)
		}
	}
}

// repeatPostponedPrune asks for a prune if the last prune has spared backups because of a restore or a move.
// Otherwise backups that a user has forgotten would stay until the next scheduled snapshot.
func (c *controller) repeatPostponedPrune(ctx context.Context) error {
	if !c.prunePostponed.Swap(false) {
		return nil
	}
	err := c.Operations.Submit(ctx, operation.New(operation.Prune))
	if err != nil {
		c.prunePostponed.Store(true)
	}
	return err
}

// expire removes the expired backups from the record of a repository, and reports whether its files need work. It
// reads all again, because a prune can wait for hours. Related has the names of all repositories with the same claim
// or lineage. The caller must have the repository's lock.
func (c *controller) expire(ctx context.Context, r *repository.Record, related []string) (untidy bool, err error) {
	judged, err := retention.For(c.InEpoch(c.epoch)).JudgeRepositories(ctx, r.Claim, related...)
	if err != nil || judged.IsMoving(*r) {
		return false, err
	}
	listed := judged.Repositories()[r.Name].BackupIDs()
	err = c.Repositories.Change(ctx, *r, func(now *repository.Record) {
		fates := judged.With(*now).Fates()
		for _, id := range now.BackupIDs() {
			if !slices.Contains(listed, id) { // a scan has added it since, and its set may be unknown
				delete(fates, copies.BackupID(id))
			}
		}
		c.notePostponed(*now, fates)
		forgetExpired(now, fates)
		*r = *now
	})
	untidy = r.Untidy || len(r.Backups) == 0
	return err == nil && untidy, repository.IgnoreDeleted(err)
}

// forgetExpired takes the expired backups out of a record. The passes of a finished move are no copies of a claim.
func forgetExpired(r *repository.Record, fates map[copies.ID]volumedir.Fate) {
	r.Backups = slices.DeleteFunc(r.Backups, func(b repository.Backup) bool {
		expired := r.Move != "" || fates[copies.BackupID(b.ID)].Allows(false)
		if expired {
			r.Forgotten = append(r.Forgotten, b.ID)
			r.Untidy = true
		}
		return expired
	})
}

func (c *controller) pruneOne(ctx context.Context, r repository.Record, related []string) error {
	ctx, release, err := c.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	if untidy, err := c.expire(ctx, &r, related); err != nil || !untidy {
		return err
	}
	complete := false
	if c.writes(r) { // the datastore may be older than the repository
		found, err := c.survey(ctx, &r, job.Survey{Inventory: true})
		if err != nil && !errors.Is(err, job.ErrGone) {
			return err
		}
		complete = found.Inventory == r.Inventory
	}
	inherited := r.Epoch != c.epoch.ID && r.Move == ""
	mayBeInUse := len(r.Backups) > 0 || time.Since(c.epoch.At) < volumes.InheritAfter
	switch {
	case inherited && mayBeInUse:
		return nil
	case len(r.Backups) == 0:
		return c.destroy(ctx, r, inherited)
	}
	if err := c.findAgain(ctx, &r); err != nil {
		return err
	}
	if r.Problem != "" {
		return nil // a prune could destroy what is left of a damaged repository
	}
	at, err := c.grant(ctx, r, repository.Grant{Access: repository.AccessDelete})
	if err != nil {
		return err
	}
	_, err = c.Jobs.Run(ctx, at.Location.Server, job.Job{Kind: job.Prune, Targets: []job.Target{at}, IDs: r.BackupIDs(), Spare: r.Bases()}, nil)
	err = c.revoke(ctx, r, err, func(now *repository.Record) {
		if err == nil {
			now.Forgotten, now.Untidy = r.Bases(), false
		}
	})
	if err != nil {
		return err
	}
	return c.conclude(ctx, r, complete)
}

// destroy deletes a repository without backups, and its record. The original cluster may still need an
// inherited one. Its files stay unless they are in this server's own directory, and include no snapshot
// that this cluster has never known.
func (c *controller) destroy(ctx context.Context, r repository.Record, inherited bool) error {
	inUse := false
	if err := c.Repositories.Change(ctx, r, func(now *repository.Record) {
		inUse = now.Move == "" && len(now.Backups) > 0 // another leader has added one
		if !inUse {
			now.Created, now.Grant = false, nil
		}
	}); err != nil || inUse {
		return repository.IgnoreDeleted(err)
	}
	if inherited && !r.Location.Same(c.own) {
		logKept(ctx, r)
		return state.Delete(ctx, c.Documents, r.Document())
	}
	at, err := c.reach(ctx, r.Location)
	j := job.Job{Kind: job.List, Targets: []job.Target{{Repository: r.Name, Location: at}}}
	var found job.Report
	if err == nil && inherited {
		found, err = c.Jobs.Run(ctx, at.Server, j, nil)
	}
	j.Kind = job.Destroy
	if len(restic.Except(found.IDs, r.Forgotten)) > 0 {
		logKept(ctx, r)
	} else if err == nil {
		_, err = c.Jobs.Run(ctx, at.Server, j, nil)
	}
	if err != nil && !errors.Is(err, job.ErrGone) {
		return err
	}
	return state.Delete(ctx, c.Documents, r.Document())
}

func logKept(ctx context.Context, r repository.Record) {
	log.G(ctx).WithField("path", r.Path()).Info("kept volume backups of the cluster before its restore")
}

// findAgain ends the problem of a repository that was missing, if its storage has all its backups again,
// for example because its disk is mounted. The caller must have the repository's lock.
func (c *controller) findAgain(ctx context.Context, r *repository.Record) error {
	if !r.Missing() {
		return nil
	}
	at, err := c.reach(ctx, r.Location)
	if err != nil {
		return err
	}
	found, err := c.Jobs.Run(ctx, at.Server, job.Job{Kind: job.List, Targets: []job.Target{{Repository: r.Name, Location: at}}}, nil)
	if err != nil {
		return err
	}
	for _, b := range r.Backups {
		if len(restic.Except(found.IDs, []string{b.ID})) == len(found.IDs) {
			return nil
		}
	}
	r.SetFound()
	return c.Repositories.Change(ctx, *r, (*repository.Record).SetFound)
}
