package volumes

import (
	"context"
	"errors"
	"path"

	"github.com/kelp-project/kelp/pkg/volumes/restic"
)

// samplePercent is how much of a repository's data a check reads.
const samplePercent = 10

// maintain does a job for a repository.
func (t *task) maintain(ctx context.Context, at target, result *report) error {
	files, err := t.stores.of(ctx, at.Location, at.Repository, accessDelete)
	if err != nil {
		return err
	}
	switch t.Kind {
	case jobDestroy:
		return files.destroy(ctx)
	case jobList:
		return files.list(ctx, "snapshots", func(name string, _ int64) error {
			if id := path.Base(name); restic.ValidID(id) {
				result.IDs = append(result.IDs, id)
			}
			return nil
		})
	}
	repo, _, err := t.open(ctx, at)
	if err != nil {
		result.Damaged = errors.Is(err, errNoRepository)
		return err
	}
	if t.Kind == jobCheck {
		err := repo.Check(ctx, t.IDs, samplePercent)
		result.Damaged = err != nil && showsDamage(err.Error())
		return err
	}
	removePartial(files)
	return repo.Prune(ctx, t.IDs)
}
