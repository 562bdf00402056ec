package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup/restic"
	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// InheritAfter is how long after a restore the repositories of earlier epochs are left alone. If the
// original cluster still runs, it adds a backup in that time, which shows that it uses them.
const InheritAfter = 7 * 24 * time.Hour

// needs says which backups must be kept.
type needs struct {
	sets       map[string]Set
	operations map[string]operation
	newest     map[string]string // the ID of the newest backup, by volume that still exists
}

// keeps reports whether a backup must be kept. The newest one outlives its snapshot, because the
// snapshots that replace it lack the volume, for example because its node is lost.
func (n needs) keeps(r repository, b Backup) bool {
	if _, exists := n.sets[b.Set]; exists || n.newest[r.Volume] == b.ID {
		return true
	}
	for _, op := range n.operations {
		if op.active() && op.Transfer != nil && op.Transfer.Backup.ID == b.ID {
			return true
		}
	}
	return false
}

// moving reports whether a repository belongs to a move that has not finished.
func (n needs) moving(r repository) bool {
	op := n.operations[transferName(r.Claim)]
	return op.active() && op.ID == r.Move
}

// tidy reports whether a repository contains only what is needed.
func (n needs) tidy(r repository) bool {
	return n.moving(r) || r.Move == "" && !r.Untidy && len(r.Backups) > 0 && !slices.ContainsFunc(r.Backups, func(b Backup) bool { return !n.keeps(r, b) })
}

func (c *controller) refresh(ctx context.Context, n *needs) (err error) {
	if n.sets, err = state.List[Set](ctx, c.documents, setsDir); err == nil {
		n.operations, err = c.operations(ctx)
	}
	return err
}

// prune deletes the data that no set needs. A repository that fails waits for the next prune.
func (c *controller) prune(ctx context.Context) error {
	release, err := c.locks.acquire(ctx, string(kindPrune))
	if err != nil {
		return err
	}
	defer release()
	all, err := c.repositories(ctx)
	if err != nil {
		return err
	}
	volumes, err := c.volumes(ctx)
	if err != nil {
		return err
	}
	n := needs{newest: map[string]string{}}
	for _, v := range volumes {
		if v.wanted() {
			n.newest[v.pv.Name] = ""
		}
	}
	for _, b := range backupsOf(all, func(repository) bool { return true }) {
		if id, exists := n.newest[b.repository.Volume]; exists && id == "" {
			n.newest[b.repository.Volume] = b.ID
		}
	}
	if err := c.refresh(ctx, &n); err != nil {
		return err
	}
	var failed []error
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if _, listed := n.newest[r.Volume]; n.tidy(r) || r.Move == "" && !listed && n.transferred(r.Claim) {
			continue
		}
		if err := c.pruneOne(ctx, r, n); err != nil {
			failed = append(failed, fmt.Errorf("delete old backups of %s: %w", r.Claim, err))
		}
	}
	return errors.Join(failed[:min(len(failed), 10)]...)
}

// transferred reports whether a claim is being restored or moved, or was a moment ago. Then its
// PersistentVolume may have been missing only because it was re-created.
func (n needs) transferred(claim string) bool {
	op := n.operations[transferName(claim)]
	return op.active() || time.Since(op.Finished) < time.Minute && op.Transfer.Source != op.Transfer.Target
}

func (c *controller) pruneOne(ctx context.Context, r repository, n needs) error {
	release, err := c.locks.acquire(ctx, r.lockKey())
	if err != nil {
		return err
	}
	defer release()
	if err := c.refresh(ctx, &n); err != nil || n.moving(r) {
		return err
	}
	if err := c.change(ctx, r, func(now *repository) {
		now.Backups = slices.DeleteFunc(now.Backups, func(b Backup) bool {
			expired := now.Move != "" || !n.keeps(*now, b)
			if expired {
				now.Forgotten, now.Untidy = append(now.Forgotten, b.ID), true
			}
			return expired
		})
		r = *now
	}); err != nil {
		return ignoreDeleted(err)
	}
	switch inherited := r.Epoch != c.epoch.ID && r.Move == ""; {
	case inherited && (len(r.Backups) > 0 || time.Since(c.epoch.At) < InheritAfter):
		return nil
	case len(r.Backups) == 0:
		return c.destroy(ctx, r, inherited)
	case r.Problem != "":
		return nil // a prune could destroy what is left of a damaged repository
	}
	at, err := c.grant(ctx, r, grant{Access: accessDelete})
	if err != nil {
		return err
	}
	_, err = c.call(ctx, at.Location.Server, job{Kind: jobPrune, Targets: []target{at}, IDs: idsOf(r.Backups)}, nil)
	return c.revoke(ctx, r, err, func(now *repository) {
		if err == nil {
			now.Forgotten, now.Untidy = nil, false
		}
	})
}

func ignoreDeleted(err error) error {
	if errors.Is(err, errDeleted) {
		return nil
	}
	return err
}

func idsOf(backups []Backup) (ids []string) {
	for _, b := range backups {
		ids = append(ids, b.ID)
	}
	return ids
}

// destroy deletes a repository without backups, and its record. The files of an inherited one stay if
// they include snapshots that this cluster has never known.
func (c *controller) destroy(ctx context.Context, r repository, inherited bool) error {
	if err := c.change(ctx, r, func(now *repository) { now.Created, now.Grant = false, nil }); err != nil {
		return ignoreDeleted(err)
	}
	at, err := c.reach(ctx, r.Location)
	j := job{Kind: jobList, Targets: []target{{Repository: r.Name, Location: at}}}
	var found report
	if err == nil && inherited {
		found, err = c.call(ctx, at.Server, j, nil)
	}
	if j.Kind = jobDestroy; len(restic.Except(found.IDs, r.Forgotten)) > 0 {
		log.G(ctx).WithField("path", r.path()).Info("kept volume backups of the cluster before its restore")
	} else if err == nil {
		_, err = c.call(ctx, at.Server, j, nil)
	}
	if err != nil && !errors.Is(err, errGone) {
		return err
	}
	return state.Delete(ctx, c.documents, r.document())
}
