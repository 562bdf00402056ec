package repository

import (
	"cmp"
	"slices"
	"time"
)

// BackupsOf returns the backups in the repositories that match, the newest first. Those of one origin
// stay in the order in which they were made, also if the clock was set back between them.
func BackupsOf(all map[string]Record, match func(Record) bool) []Stored {
	var ranked []rankedBackup
	for _, r := range all {
		if r.HasBackups() && match(r) {
			ranked = append(ranked, r.ranked()...)
		}
	}
	slices.SortFunc(ranked, func(a, b rankedBackup) int { return cmp.Or(b.rank.Compare(a.rank), cmp.Compare(a.ID, b.ID)) })
	placeFollowed(ranked)
	var list []Stored
	for _, b := range ranked {
		list = append(list, b.Stored)
	}
	return list
}

// maxFollowed is how many backups of one repository another one names. The last one would do, but can expire.
const maxFollowed = 20

// DatedAfter returns what a new backup with a time follows, of the backups in some repositories.
func DatedAfter(records []Record, t time.Time) (ids []string) {
	for _, r := range records {
		later := slices.DeleteFunc(slices.Clone(r.Backups), func(b Backup) bool { return !b.Time.After(t) })
		for _, b := range later[max(len(later)-maxFollowed, 0):] {
			ids = append(ids, b.shortID())
		}
	}
	return ids
}

func (b Backup) shortID() string { return b.ID[:min(len(b.ID), 8)] }

// IsFollowedBy reports whether another backup names this one as an earlier one.
func (b Backup) IsFollowedBy(other Backup) bool { return slices.Contains(other.Follows, b.shortID()) }

// placeFollowed moves each backup behind those that follow it. The list starts with the newest.
func placeFollowed(list []rankedBackup) {
	affected := map[string]bool{}
	places := map[string][]int{} // by origin, the oldest first
	for i, b := range slices.Backward(list) {
		origin := b.Repository.Origin()
		places[origin] = append(places[origin], i)
		if len(b.Follows) > 0 {
			affected[origin] = true
		}
	}
	for origin := range affected {
		var own []rankedBackup
		for _, place := range places[origin] {
			own = append(own, list[place])
		}
		for i, b := range asMade(own) {
			list[places[origin][i]] = b
		}
	}
}

// asMade returns the backups of one origin in the order in which they were made.
func asMade(own []rankedBackup) (placed []rankedBackup) {
	slices.SortStableFunc(own, func(a, b rankedBackup) int { return a.Time.Compare(b.Time) })
	byID := map[string]*rankedBackup{}
	for i, b := range own {
		byID[b.shortID()] = &own[i]
	}
	for _, b := range own {
		leadsToID := func(id string) bool { return b.leadsTo(byID[id]) }
		i := slices.IndexFunc(placed, func(other rankedBackup) bool {
			return b.leadsTo(&other) || slices.ContainsFunc(other.Follows, leadsToID)
		})
		if i < 0 {
			i = len(placed)
		}
		placed = slices.Insert(placed, i, b)
	}
	return placed
}

// leadsTo reports whether another backup is this one, or a later one of its repository.
func (b *rankedBackup) leadsTo(other *rankedBackup) bool {
	return other != nil && b.Repository.Name == other.Repository.Name && !other.rank.Before(b.rank)
}

// rankedBackup has a time that never goes back within a repository.
type rankedBackup struct {
	Stored
	rank time.Time
}

// timesAt returns the times of the backups. One in the future comes right before its successor, so that it
// does not lift this repository above the later backups of others.
func (r Record) timesAt(now time.Time) []time.Time {
	times := make([]time.Time, len(r.Backups))
	for i, b := range slices.Backward(r.Backups) {
		times[i] = b.Time
		if i+1 < len(times) && b.Time.After(now) && b.Time.After(times[i+1]) {
			times[i] = times[i+1].Add(-time.Nanosecond)
		}
	}
	return times
}

func (r Record) ranked() (list []rankedBackup) {
	var rank time.Time
	times := r.timesAt(time.Now())
	for i, b := range r.Backups {
		if times[i].Before(rank) {
			rank = rank.Add(time.Nanosecond)
		} else {
			rank = times[i]
		}
		list = append(list, rankedBackup{Stored{b, r}, rank})
	}
	return list
}
