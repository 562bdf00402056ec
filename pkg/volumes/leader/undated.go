package leader

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// keepUndatedBackups makes the backups stay that the transfer has passed over on a guess.
func (m *mover) keepUndatedBackups(ctx context.Context) error {
	if len(m.Undated.Backups) == 0 {
		return nil
	}
	all, err := m.c.Repositories.List(ctx)
	for _, b := range repository.BackupsOf(all, func(repository.Record) bool { return true }) {
		if slices.Contains(m.Undated.Backups, b.ID) {
			err = errors.Join(err, ignoreDeleted(m.c.Repositories.MarkUndated(ctx, b)))
		}
	}
	return err
}

// keepUndatedEntries does the same for copies on nodes. It waits for none that does not respond.
func (m *mover) keepUndatedEntries(ctx context.Context) {
	for _, node := range slices.Sorted(maps.Keys(m.Undated.Entries)) {
		err := m.c.retry(ctx, func() error {
			_, err := m.runOrPostpone(ctx, node, job.KeepUndated)
			return err
		})
		if err != nil {
			m.AddNote("node " + node + " has failed to keep its copy, so check for missing writes before that expires: " + err.Error())
		}
	}
}
