package catalog

import (
	"context"
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// IsForeign reports whether a repository belongs to another cluster.
func IsForeign(r repository.Record) bool { return r.Epoch == foreignEpoch }

// SyncMarks gives the record of a repository the marks that it lacks. With write, it then does the same for
// the repository. It changes no catalog, and adds no backup.
func (c *Catalogs) SyncMarks(ctx context.Context, at repository.Location, name string, write bool) error {
	s, err := readSecrets(c.paths)
	if err != nil {
		return err
	}
	stored, err := c.read(ctx, s, at, name)
	if err != nil {
		return err
	}
	if err := c.recallMarks(ctx, stored); err != nil || !write {
		return err
	}
	r, err := c.records.Get(ctx, name)
	if err != nil {
		return err
	}
	files, err := c.stores.Open(ctx, at, name, repository.AccessDelete) // it may use the reserve of the disk
	if err != nil {
		return err
	}
	listed := repository.MarksOf(stored.Record.Backups...)
	unlisted := slices.DeleteFunc(repository.MarksOf(r.Backups...), func(m repository.Mark) bool { return slices.Contains(listed, m) })
	return repository.AddMarks(ctx, files, unlisted)
}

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
