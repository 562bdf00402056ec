package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// search adds the backups that a restore or reset has taken from the datastore. It scans each location
// of this server once in an epoch, because a second scan would bring back what has expired since.
func (r recovery) search(ctx context.Context) error {
	all, err := r.Repositories.List(ctx)
	if err != nil {
		return err
	}
	configured, err := r.Destination(ctx)
	places, failed := []string{r.From.Path, r.own.Path, configured.Path}, []error{err}
	if r.drill { // its own directory has the backups of earlier drills, which prove nothing
		places = []string{r.From.Path}
	}
	for _, repo := range all {
		if repo.Location.Server == r.own.Server && !repo.Location.InBucket() {
			places = append(places, repo.Location.Path)
		}
	}
	for i, place := range places {
		if place == "" || slices.Index(places, place) < i {
			continue
		}
		if err := r.scanOnce(ctx, repository.Location{Server: r.own.Server, Path: place}); err != nil {
			failed = append(failed, fmt.Errorf("search %s for backups of volumes: %w", place, err))
		}
	}
	return errors.Join(failed...)
}

func (r recovery) scanOnce(ctx context.Context, at repository.Location) error {
	key := volumes.ScanKey(at)
	scanned, err := state.Get[volumes.Scans](ctx, r.Documents, volumes.ScannedDocument)
	if err != nil || scanned.Epochs[key] == r.Epoch {
		return err
	}
	if away, err := r.isAway(ctx, at); away || err != nil {
		return err
	}
	found, err := r.Catalogs.Scan(ctx, r.Cluster, at)
	if err != nil {
		return err
	}
	if len(found.Added) > 0 {
		log.G(ctx).WithField("path", at.Path).WithField("count", len(found.Added)).Info("found volume backups that the datastore lacked")
	}
	for _, e := range found.Unreadable {
		if e.Unexpected() {
			log.G(ctx).WithError(e.Err).WithField("path", e.Record.Path()).Warn("failed to read volume backups")
		}
	}
	return state.Update(ctx, r.Documents, volumes.ScannedDocument, func(now *volumes.Scans) error {
		if now.Epochs == nil {
			now.Epochs = map[string]string{}
		}
		now.Epochs[key] = r.Epoch
		return nil
	})
}

// isAway reports whether a directory lacks all the repositories that the records have there. Its disk may not be
// mounted yet, so it does not count as scanned.
func (r recovery) isAway(ctx context.Context, at repository.Location) (bool, error) {
	all, err := r.Repositories.List(ctx)
	if err != nil || at.InBucket() {
		return false, err
	}
	for _, repo := range all {
		if repo.Created && repo.Location.Same(at) {
			found, err := r.Stores.HasFolder(ctx, at)
			return !found, err
		}
	}
	return false, nil
}

// markLost hides the backups that were on the disk of an earlier machine with the name of this server.
// Their records stay, because the user may still have a copy.
func (r recovery) markLost(ctx context.Context) error {
	all, err := r.Repositories.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	self, err := registry.Get(ctx, r.Documents, r.own.Server)
	if err != nil {
		return err
	}
	for _, repo := range all {
		if !predates(repo, self) {
			continue
		}
		found, err := r.Stores.Has(ctx, repo.Location, repo.Name)
		if err != nil {
			return err
		}
		op, err := r.Operations.Get(ctx, operation.TransferName(repo.Claim))
		if err != nil {
			return err
		}
		awaited := op.Active() && op.Transfer.Repository == repo.Name // the user is asked to copy it here
		if err := r.Repositories.Change(ctx, repo, func(now *repository.Record) { now.Lost = !found && !awaited }); repository.IgnoreDeleted(err) != nil {
			return err
		}
	}
	return nil
}

// predates reports whether a repository is in a directory of a machine, but has no backup since that joined.
func predates(r repository.Record, m registry.Machine) bool {
	onDisk := r.Location.Server == m.Name && !r.Location.InBucket()
	return onDisk && len(r.Backups) > 0 && r.Backups[len(r.Backups)-1].Time.Before(m.Joined)
}
