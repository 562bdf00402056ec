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

// keepUndatedEntries does the same for copies on nodes. A cleanup repeats the job, because a node can be
// silent, or its disk full or not mounted. Until that has succeeded, servers refuse the expiry.
func (m *mover) keepUndatedEntries(ctx context.Context) error {
	for _, node := range slices.Sorted(maps.Keys(m.Undated.Entries)) {
		if err := m.postpone(ctx, node, job.KeepUndated); err != nil {
			return err
		}
		postponed, err := m.runOrPostpone(ctx, node, job.KeepUndated)
		if err != nil {
			m.AddNote(notMarked(node, err.Error()))
		} else if postponed {
			m.AddNote(notMarked(node, "it does not respond"))
		}
	}
	return nil
}

func notMarked(node, cause string) string {
	return "node " + node + " has not marked its copy yet (" + cause + "), and kelp tries again; " +
		"until then, it can delete that copy if its disk is full and no server responds"
}
