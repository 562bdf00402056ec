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
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// prune deletes the data that no set needs. A repository that fails waits for the next prune.
func (c *controller) prune(ctx context.Context) error {
	release, err := c.locks.acquire(ctx, string(operation.Prune))
	if err != nil {
		return err
	}
	defer release()
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	n, err := c.readNeeds(ctx)
	if err != nil {
		return err
	}
	lineages := repository.LineagesOf(slices.Collect(maps.Values(all)))
	siblings := map[string][]string{}
	for name, r := range all {
		siblings[lineages.Of(r)] = append(siblings[lineages.Of(r)], name)
	}
	var failed []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if r.Lost || n.tidy(r) {
			continue
		}
		if err := c.pruneOne(ctx, r, siblings[lineages.Of(r)]); err != nil {
			failed = append(failed, fmt.Errorf("delete old backups of %s: %w", r.Claim, err))
		}
	}
	return errors.Join(failed[:min(len(failed), 10)]...)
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

// awaitsMarks reports whether a repository from before a restore has backups without stamps, and no scan has read
// which of them must stay. That wait ends after a time only if the location may be gone for good, or is a bucket, in
// which kelp deletes no such repository.
func (c *controller) awaitsMarks(ctx context.Context, r repository.Record) bool {
	if r.Epoch == c.epoch.ID || !r.HasBackups() || r.Backups[0].Stamp.IsRecorded() {
		return false
	}
	scanned, err := state.Get[scans](ctx, c.Documents, scannedDocument)
	if err == nil && scanned.Epochs[scanKey(r.Location)] == c.epoch.ID {
		return false
	}
	gone, _ := c.GoneWithServer(ctx, r.Location) // after an error, the backups wait
	mayBeGone := gone || r.Missing() || r.Location.InBucket()
	return !mayBeGone || time.Since(c.epoch.At) < volumes.InheritAfter
}

// expire removes the backups that are not needed from the record of a repository, and reports whether its
// files need work. It reads all again, because a prune can wait for hours. siblings are the names of all
// repositories with the same lineage. The caller must have the repository's lock.
func (c *controller) expire(ctx context.Context, r *repository.Record, siblings []string) (untidy bool, err error) {
	// The volume comes first: a transfer that has re-created it meanwhile is then among the operations.
	wanted, err := c.volumeWanted(ctx, *r)
	if err != nil {
		return false, err
	}
	var ofFormer []string
	if !wanted && r.HasBackups() {
		if ofFormer, err = c.keptOfFormer(ctx, *r); err != nil {
			return false, err
		}
		wanted = len(ofFormer) > 0 // a claim that comes back suspends the release of its data
	}
	n, err := c.readNeeds(ctx)
	if err != nil {
		return false, err
	}
	mayBeBack := r.Move == "" && !wanted && n.transferred(r.Claim)
	if mayBeBack {
		c.prunePostponed.Store(true)
	}
	if mayBeBack || n.moving(*r) {
		return false, nil
	}
	if !wanted { // an undelete can have finished since the first look
		if wanted, err = c.volumeWanted(ctx, *r); err != nil {
			return false, err
		}
	}
	all, gone, err := c.siblingsOf(ctx, siblings)
	if err != nil {
		return false, err
	}
	listed := r.BackupIDs() // the set of a backup that a scan has added since may not be in n
	err = c.Repositories.Change(ctx, *r, func(now *repository.Record) {
		all[now.Name] = *now
		mayExpire := expendable(all, gone, wanted)
		now.Backups = slices.DeleteFunc(now.Backups, func(b repository.Backup) bool {
			kept := !mayExpire[b.ID] || slices.Contains(ofFormer, b.ID) || n.keeps(b) || !slices.Contains(listed, b.ID)
			expired := now.Move != "" || !kept
			if expired {
				now.Forgotten, now.Untidy = append(now.Forgotten, b.ID), true
			}
			return expired
		})
		*r = *now
	})
	untidy = r.Untidy || len(r.Backups) == 0
	return err == nil && untidy, repository.IgnoreDeleted(err)
}

func (c *controller) pruneOne(ctx context.Context, r repository.Record, siblings []string) error {
	ctx, release, err := c.locks.borrow(ctx, lockKey(r))
	if err != nil {
		return err
	}
	defer release()
	if c.awaitsMarks(ctx, r) {
		return nil
	}
	if untidy, err := c.expire(ctx, &r, siblings); err != nil || !untidy {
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
