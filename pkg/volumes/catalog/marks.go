package catalog

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// recallMarks gives backups the marks that their repository has, because a snapshot can be from before them.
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
	err = c.records.Change(ctx, e.Record, func(r *repository.Record) {
		for i, b := range r.Backups {
			r.Backups[i].Recall(marks[b.ID])
		}
		e.recallInto(r)
	})
	return repository.IgnoreDeleted(err)
}
