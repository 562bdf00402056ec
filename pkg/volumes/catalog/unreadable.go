package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// disownIfAhead makes a repository of this cluster read-only if its catalog is unreadable, and it contains restic
// snapshots that its record does not know. These may be backups that an old datastore lacks, and a prune would
// delete them. It reports whether it has changed the record.
func (c *Catalogs) disownIfAhead(ctx context.Context, stored Entry, r repository.Record) (bool, error) {
	awaitsFirstCatalog := errors.Is(stored.Err, errNoCatalog) && r.Inventory == ""
	if stored.Err == nil || awaitsFirstCatalog || r.Name == "" {
		return false, nil
	}
	epoch, err := fencing.Current(c.paths)
	if err != nil || r.Epoch != epoch.ID {
		return false, err
	}
	files, err := c.stores.Open(ctx, stored.Record.Location, r.Name, repository.AccessRead)
	if err != nil {
		return false, err
	}
	ids, err := repository.SnapshotIDs(ctx, files)
	if err != nil {
		return false, err
	}
	known := slices.Concat(r.Forgotten, r.Bases(), r.BackupIDs())
	if len(restic.Except(ids, known)) == 0 {
		return false, nil
	}
	if err := c.records.Change(ctx, r, func(now *repository.Record) { now.Epoch = foreignEpoch }); err != nil {
		return false, err
	}
	log.G(ctx).WithError(stored.Err).WithField("name", r.Claim).WithField("path", r.Path()).
		Warn("keeping repository with unknown volume backups, because its catalog is unreadable")
	return true, nil
}
