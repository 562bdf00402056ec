package catalog

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// IsForeign reports whether a repository belongs to another cluster.
func IsForeign(r repository.Record) bool { return r.Epoch == foreignEpoch }

// recallMarks gives backups the marks that their repository has, because a snapshot can be from before
// them. At other times it would undo kelp volume accept, of which the repository may not know.
func (c *Catalogs) recallMarks(ctx context.Context, e Entry) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	files, err := c.stores.Open(ctx, e.Record.Location, e.Record.Name, repository.AccessRead)
	if err != nil {
		return err
	}
	marks, err := repository.ReadMarks(ctx, files)
	if err != nil {
		return err
	}
	marks = append(marks, repository.MarksOf(e.Record.Backups...)...)
	if len(marks) == 0 {
		return nil
	}
	err = c.records.Change(ctx, e.Record, func(r *repository.Record) {
		for i, b := range r.Backups {
			r.Backups[i] = b.WithMarks(marks)
		}
	})
	if errors.Is(err, repository.ErrDeleted) {
		return nil
	}
	return err
}
