package catalog

import (
	"cmp"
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

// mergeInto brings a record up to date if the catalog is ahead of it.
func (e Entry) mergeInto(r *repository.Record) {
	listed, added := e.Record.Backups, e.unknownTo(*r)
	// A backup that is gone although the catalog lists it stays, so that a check reports it.
	r.Backups = slices.DeleteFunc(r.Backups, func(b repository.Backup) bool {
		isOlder := len(listed) > 0 && b.Time.Before(listed[len(listed)-1].Time)
		superseded := isOlder || slices.ContainsFunc(listed, b.IsFollowedBy)
		return superseded && indexOf(listed, b) < 0 && !e.exists(b)
	})
	if len(added) == 0 {
		return
	}
	for i, b := range r.Backups {
		if j := indexOf(listed, b); j >= 0 {
			r.Backups[i] = listed[j].MarkedLike(b).WithMarks(repository.MarksOf(listed[j]))
		}
	}
	r.Backups = append(r.Backups, added...)
	slices.SortStableFunc(r.Backups, func(a, b repository.Backup) int { return a.Time.Compare(b.Time) })
	keepOrder(r.Backups, listed)
	r.Backups = beforeFollowers(r.Backups)
	r.Created, r.Shape, r.Problem = true, e.Record.Shape, cmp.Or(r.Problem, e.Record.Problem)
}

// keepOrder gives the backups that a catalog lists its order, which holds also if the clock was set back.
func keepOrder(backups, listed []repository.Backup) {
	var places []int
	var ordered []repository.Backup
	for _, b := range listed {
		if i := indexOf(backups, b); i >= 0 {
			places = append(places, i)
			ordered = append(ordered, backups[i])
		}
	}
	slices.Sort(places)
	for i, place := range places {
		backups[place] = ordered[i]
	}
}

// beforeFollowers puts each backup before the first one that follows it.
func beforeFollowers(backups []repository.Backup) (placed []repository.Backup) {
	for _, b := range backups {
		i := slices.IndexFunc(placed, b.IsFollowedBy)
		if i < 0 {
			i = len(placed)
		}
		placed = slices.Insert(placed, i, b)
	}
	return placed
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
