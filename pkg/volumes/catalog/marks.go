package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// divergedLike returns a backup that is diverged if another record of it says so. Either can be the later
// one, and a needless mark only costs a warning.
func divergedLike(b, other repository.Backup) repository.Backup {
	if other.Diverged && !b.Diverged {
		b.Diverged = true
		b.Undated = other.Undated
	}
	return b
}

// recallMarks marks the backups as diverged that a catalog has as such, because a snapshot can be from
// before that. At other times it would undo kelp volume accept, of which the catalog may not know.
func (c *Catalogs) recallMarks(ctx context.Context, e Entry) error {
	listed := e.Record.Backups
	if !slices.ContainsFunc(listed, func(b repository.Backup) bool { return b.Diverged }) {
		return nil
	}
	err := c.records.Change(ctx, e.Record, func(r *repository.Record) {
		for i, b := range r.Backups {
			if j := indexOf(listed, b); j >= 0 {
				r.Backups[i] = divergedLike(b, listed[j])
			}
		}
	})
	if errors.Is(err, repository.ErrDeleted) {
		return nil
	}
	return err
}
