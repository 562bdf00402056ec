package leader

import (
	"context"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// recordsOf returns the current records of the repositories of a volume, and of the volumes with its origin.
func (b *backupRun) recordsOf(ctx context.Context, v volumes.Volume) (map[string]repository.Record, error) {
	b.mu.Lock()
	known := slices.Concat(b.known[v.PV.Name], b.known[v.Identity().Origin])
	b.mu.Unlock()
	all := map[string]repository.Record{}
	for _, k := range known {
		if _, isRead := all[k.Name]; isRead {
			continue
		}
		r, err := b.Repositories.Get(ctx, k.Name)
		if err != nil {
			return nil, err
		}
		all[k.Name] = r
	}
	return all, nil
}

// atDestination reports whether this cluster has created a repository where the backup goes.
func (b *backupRun) atDestination(r repository.Record) bool { return b.storesAt(r, b.request.To) }

// storesAt reports whether this cluster has created a repository in a location.
func (c *controller) storesAt(r repository.Record, at repository.Location) bool {
	return c.writes(r) && r.Created && !r.Lost && r.Location.Same(at)
}

// continues reports whether a repository can take the next backup of a volume. All its backups are of one claim and
// one origin.
func continues(r repository.Record, v volumes.Volume) bool {
	return r.Claim == v.Name() && copies.IdentityOf(r.Volume, r.Shape) == v.Identity() && r.Damage() == ""
}

// repositoryOf returns the repository for a new backup of a volume.
func (b *backupRun) repositoryOf(ctx context.Context, v volumes.Volume) (repository.Record, error) {
	all, err := b.recordsOf(ctx, v)
	if err != nil {
		return repository.Record{}, err
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r := all[name]
		if !b.atDestination(r) || !continues(r, v) {
			continue
		}
		r.Location = b.request.To
		canBuild, err := b.inspect(ctx, &r)
		if err != nil {
			return r, err
		}
		if canBuild && b.writes(r) {
			return r, nil
		}
	}
	if err := b.checkDestination(ctx); err != nil {
		return repository.Record{}, err
	}
	r, err := b.create(ctx, repository.Record{Volume: v.PV.Name, Claim: v.Name(), Shape: v.Shape(), Location: b.request.To})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.known[v.PV.Name] = append(b.known[v.PV.Name], r)
	return r, err
}

// checkDestination returns a failure if the location has lost all its repositories. It is then
// probably a mount point without its disk, or another store.
func (b *backupRun) checkDestination(ctx context.Context) error {
	if !b.usedBefore || b.request.StartOver {
		return nil
	}
	at, err := b.reach(ctx, b.request.To)
	if err != nil {
		return err
	}
	// The survey of a repository that does not exist describes the folder.
	answer, err := b.Jobs.Run(ctx, at.Server, job.Job{Kind: job.List, Targets: []job.Target{{Repository: job.NewID(), Location: at}}, Survey: &job.Survey{}}, nil)
	if err == nil && answer.Surveyed.FolderMissing {
		return job.Failf("all earlier backups of volumes are missing from %s: mount its disk or bring them back, or run kelp volume backup --start-over on %s", at.Path, at.Server)
	}
	return err
}

// finish follows a new backup in a repository that repositoryOf has returned. The backup counts only when
// the catalog lists it.
func (b *backupRun) finish(ctx context.Context, r repository.Record) error {
	err := b.retry(ctx, func() error { return b.conclude(ctx, r, !r.Created || r.Inventory != "") })
	if err != nil {
		return job.Failf("write catalog: %w", err) // the data must not be copied again
	}
	return nil
}
