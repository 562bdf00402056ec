package store

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// maxFollowed is how many of the latest dates a snapshot names.
const maxFollowed = 100

// Followed returns the value of Follows for a new snapshot beside those of a list. A bucket can keep a
// snapshot for longer than the directory, so the new one also follows what those of the list follow.
func Followed(list []Entry, m snapshotfile.Metadata) (dates []time.Time) {
	for _, e := range list {
		if e.Cluster == m.Cluster {
			dates = append(dates, e.Created)
			dates = append(dates, e.Follows...)
		}
	}
	dates = slices.DeleteFunc(dates, func(date time.Time) bool { return !date.After(m.Created) })
	slices.SortFunc(dates, time.Time.Compare)
	dates = slices.CompactFunc(dates, time.Time.Equal)
	return dates[max(len(dates)-maxFollowed, 0):]
}

// placeFuture corrects a list that is sorted by date, the oldest first, after the clock was set back. A
// snapshot with a date in the future goes before the first one of its cluster with a higher revision. Once
// that date has come, such ones go behind it, from the first that follows it.
//
// Revisions do not order the others, because they go back with the disk of a virtual machine.
func placeFuture(list []Entry, now time.Time) []Entry {
	var placed []Entry
	followed := map[int64]bool{} // by Unix time
	for _, e := range list {
		switch {
		case e.Created.After(now) && slices.ContainsFunc(placed, e.hasLessThan):
			placed = slices.Insert(placed, slices.IndexFunc(placed, e.hasLessThan), e)
		case followed[e.Created.Unix()]:
			placed = appendBeforeFollowers(placed, e)
		default:
			placed = append(placed, e)
		}
		for _, date := range e.Follows {
			followed[date.Unix()] = true
		}
	}
	return placed
}

func appendBeforeFollowers(list []Entry, e Entry) []Entry {
	var before, after []Entry
	for _, other := range list {
		follows := len(after) > 0 || slices.ContainsFunc(other.Follows, e.Created.Equal)
		if follows && e.hasLessThan(other) {
			after = append(after, other)
		} else {
			before = append(before, other)
		}
	}
	return slices.Concat(before, []Entry{e}, after)
}

// hasLessThan reports whether another snapshot of the cluster has a higher revision.
func (e Entry) hasLessThan(other Entry) bool {
	return e.Revision > 0 && other.Cluster == e.Cluster && other.Revision > e.Revision
}
