package store

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// Followed returns the value of Follows for a new snapshot beside those of a list. A bucket can keep a
// snapshot for longer than the directory, so the new one also follows what those of the list follow.
func Followed(list []Entry, m snapshotfile.Metadata) (latest time.Time) {
	for _, e := range list {
		for _, date := range []time.Time{e.Created, e.Follows} {
			if e.Cluster == m.Cluster && date.After(m.Created) && date.After(latest) {
				latest = date
			}
		}
	}
	return latest
}

// placeFuture corrects a list that is sorted by date, the oldest first, after the clock was set back. A
// snapshot goes before the first one of its cluster with a higher revision, if its date is in the future or
// was so when that one was saved.
//
// Revisions do not order the others, because they go back with the disk of a virtual machine.
func placeFuture(list []Entry, now time.Time) []Entry {
	var placed []Entry
	var followed time.Time // the latest so far
	for _, e := range list {
		i := -1
		if e.Created.After(now) || !e.Created.After(followed) {
			i = slices.IndexFunc(placed, func(other Entry) bool { return other.supersedes(e, now) })
		}
		if i < 0 {
			i = len(placed)
		}
		placed = slices.Insert(placed, i, e)
		if e.Follows.After(followed) {
			followed = e.Follows
		}
	}
	return placed
}

// supersedes reports whether a snapshot was saved after one with a later date.
func (e Entry) supersedes(later Entry, now time.Time) bool {
	if later.Revision == 0 || e.Cluster != later.Cluster || e.Revision <= later.Revision {
		return false
	}
	wasFuture := !later.Created.After(e.Follows) && later.Follows.Before(e.Follows)
	return wasFuture || later.Created.After(now)
}
