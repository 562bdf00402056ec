package store

import (
	"slices"
	"time"
)

// placeFuture corrects a list that is sorted by date, the oldest first, after the clock was set back. A
// snapshot with a date in the future goes before the first one of its cluster with a higher revision.
//
// Revisions do not order the others, because they go back with the disk of a virtual machine.
func placeFuture(list []Entry, now time.Time) []Entry {
	var placed []Entry
	for _, e := range list {
		i := -1
		if e.Created.After(now) && e.Revision > 0 {
			i = slices.IndexFunc(placed, func(other Entry) bool { return other.Cluster == e.Cluster && other.Revision > e.Revision })
		}
		if i < 0 {
			i = len(placed)
		}
		placed = slices.Insert(placed, i, e)
	}
	return placed
}
