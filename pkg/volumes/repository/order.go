package repository

import (
	"cmp"
	"math"
	"slices"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
)

// BackupsOf returns the backups in the repositories that match, the newest first. The backups of one volume are in
// the order in which they were made, whatever their dates.
func BackupsOf(all map[string]Record, match func(Record) bool) []Stored {
	var list []Stored
	var matching []Record
	for _, r := range all {
		if !r.HasBackups() || !match(r) {
			continue
		}
		matching = append(matching, r)
		for i, b := range r.Backups {
			list = append(list, Stored{Backup: b, Repository: r, index: i, held: b.Diverged})
		}
	}
	slices.SortFunc(list, func(a, b Stored) int { return cmp.Or(b.date().Compare(a.date()), cmp.Compare(a.ID, b.ID)) })
	changeGroups(list, func(r Record) string { return r.Claim }, func(own []Stored) { descent.Sort(own, (*Stored).follows) })
	lineages := LineagesOf(matching)
	for i := range list {
		list[i].sequence = len(list) - i
	}
	changeGroups(list, lineages.Of, setMarks)
	return list
}

// ByVolume returns the backups of each volume, the newest first.
func ByVolume(all map[string]Record) map[string][]Stored {
	found := map[string][]Stored{}
	for _, b := range BackupsOf(all, func(Record) bool { return true }) {
		found[b.Repository.Volume] = append(found[b.Repository.Volume], b)
	}
	return found
}

// changeGroups calls change with the backups of each key, and puts the result back into their places.
func changeGroups(list []Stored, key func(Record) string, change func([]Stored)) {
	groups := map[string][]Stored{}
	for _, b := range list {
		groups[key(b.Repository)] = append(groups[key(b.Repository)], b)
	}
	for _, group := range groups {
		change(group)
	}
	for i, b := range list {
		k := key(b.Repository)
		list[i] = groups[k][0]
		groups[k] = groups[k][1:]
	}
}

// follows reports whether the leader has recorded this backup after another backup of the same data.
func (b *Stored) follows(other *Stored) bool {
	sameVolume := b.Repository.Volume == other.Repository.Volume
	switch {
	case sameVolume && b.Repository.Name == other.Repository.Name:
		return b.index > other.index
	case !sameVolume && b.Repository.Origin() != other.Repository.Origin():
		return false
	case b.mayAlternateWith(other):
		return b.namesAsEarlier(other.ID)
	}
	return b.Stamp.Last().Number > other.Stamp.Last().Number
}

// Descent returns what orders the backup among the other copies of its volume.
func (b Stored) Descent() descent.Copy {
	return descent.Copy{
		Kind:     descent.Backup,
		Stamp:    b.Stamp,
		Sequence: b.sequence,
		Held:     b.held,
		Bytes:    b.Bytes,
		Shrunk:   b.Shrunk,
		Damaged:  b.Repository.Problem != "",
		Released: b.Released,

		NotConsistent: b.FreezeFailed(),
	}
}

// setMarks says why backups of a volume must stay although later backups exist. The list starts with the newest.
func setMarks(backups []Stored) {
	adaptLosses(backups)
	adaptStamps(backups)
	var later []descent.Copy
	hasHead := false
	for i, b := range backups {
		own := b.Descent()
		own.Damaged = false // damage has its own report
		stays := !descent.MayDelete(own, later...)
		newest := slices.IndexFunc(later, func(other descent.Copy) bool { return descent.IsNewer(other, own) })
		hasDescendant := newest >= 0
		isHead := !hasHead && !b.held
		backups[i].BeforeLoss = stays && hasDescendant && later[newest].Shrunk && later[newest].LostMostOf(own)
		backups[i].Diverged = stays && !hasDescendant && !isHead && !b.DivergenceEnded
		hasHead = hasHead || isHead
		later = append(later, own)
	}
}

// LastFull returns the backup from before a volume has lost most of its data, unless the volume has got that data
// back. The list starts with the newest backup.
func LastFull(backups []Stored) (Stored, bool) {
	for _, b := range slices.Backward(backups) {
		if b.BeforeLoss && !b.LossEnded {
			return b, true
		}
	}
	return Stored{}, false
}

// LostBy returns the newest backup of a volume that must stay because a new backup lacks most of its data. It
// prefers a consistent backup.
func LostBy(next Backup, backups []Stored) (lost Stored, found bool) {
	newest := Stored{Backup: next, sequence: math.MaxInt}.Descent()
	var later []descent.Copy
	for _, b := range backups {
		own := b.Descent()
		if descent.IsNewer(newest, own) && newest.LostMostOf(own) && !descent.MayDelete(own, later...) {
			if !b.FreezeFailed() {
				return b, true
			}
			if !found {
				lost, found = b, true
			}
		}
		own.Damaged = false
		later = append(later, own)
	}
	return lost, found
}
