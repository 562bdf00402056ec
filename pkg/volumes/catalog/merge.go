package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func (e Entry) exists(b repository.Backup) bool {
	return slices.ContainsFunc(e.snapshots, func(id string) bool { return strings.HasPrefix(id, b.ID) })
}

func indexOf(list []repository.Backup, b repository.Backup) int {
	return slices.IndexFunc(list, func(other repository.Backup) bool { return other.ID == b.ID })
}

// unknownTo returns the backups of the catalog that exist, and that a record has never had.
func (e Entry) unknownTo(r repository.Record) []repository.Backup {
	return slices.DeleteFunc(slices.Clone(e.Record.Backups), func(b repository.Backup) bool {
		return indexOf(r.Backups, b) >= 0 || slices.Contains(r.Forgotten, b.ID) || !e.exists(b)
	})
}

// mergeInto brings a record up to date if the catalog is ahead of it. Both list their backups in the order in which
// they were made.
func (e Entry) mergeInto(r *repository.Record) {
	listed := e.Record.Backups
	added := e.unknownTo(*r)
	for _, b := range added {
		later := listed[indexOf(listed, b)+1:]
		place := slices.IndexFunc(r.Backups, func(known repository.Backup) bool { return indexOf(later, known) >= 0 })
		if place < 0 {
			place = len(r.Backups)
		}
		r.Backups = slices.Insert(r.Backups, place, b)
	}
	// A backup that is gone stays if the catalog lists it or no later backup, so that a check reports it.
	catalogIsLater := false
	for i, b := range slices.Backward(r.Backups) {
		if indexOf(listed, b) >= 0 {
			catalogIsLater = true
		} else if catalogIsLater && !e.exists(b) {
			r.Backups = slices.Delete(r.Backups, i, i+1)
		}
	}
	if len(added) > 0 {
		e.recallInto(r)
		r.Created = true
		r.Shape = e.Record.Shape
		if r.Problem == "" {
			r.Fault, r.Problem = e.Record.Fault, e.Record.Problem
		}
	}
}

// recallInto gives the backups of a record the marks that the catalog lists.
func (e Entry) recallInto(r *repository.Record) {
	for _, b := range e.Record.Backups {
		if i := indexOf(r.Backups, b); i >= 0 {
			r.Backups[i].Recall(b.Marks)
		}
	}
}

// adopt merges a catalog into the cluster state, and returns the backups that are new there. With pin,
// the newest of them does not expire with its snapshot.
func (c *Catalogs) adopt(ctx context.Context, e Entry, pin bool) ([]repository.Backup, error) {
	known, err := c.records.Get(ctx, e.Record.Name)
	if err != nil {
		return nil, err
	}
	added := e.unknownTo(known)
	if known.Name == "" && len(added) == 0 {
		return nil, nil
	}
	for i, b := range added { // first, because a backup without a set has expired
		if err := c.addToSet(ctx, e.Record.Location, b, pin && i == len(added)-1); err != nil {
			return nil, err
		}
	}
	documents := c.records.Documents
	return added, state.Update(ctx, documents, e.Record.Document(), func(r *repository.Record) (err error) {
		if r.Name == "" {
			*r = e.Record
			r.Backups = nil
			r.Password, err = documents.Seal(r.Document(), repository.PasswordField, []byte(e.Password))
		}
		e.mergeInto(r)
		return err
	})
}

func (c *Catalogs) addToSet(ctx context.Context, at repository.Location, b repository.Backup, pin bool) error {
	return state.Update(ctx, c.records.Documents, volumes.SetsDir+"/"+b.Set, func(set *volumes.Set) error {
		if set.Name == "" {
			*set = volumes.Set{Name: b.Set, Location: at, Found: true, Started: b.Time, Finished: b.Time}
		}
		set.Volumes, set.Bytes, set.Standalone = set.Volumes+1, set.Bytes+b.Bytes, set.Standalone || pin
		return nil
	})
}
