package store

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// maxFollowed is how many of the latest dates a snapshot names. A full list also stands for the dates before it.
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
	var lastFollowed time.Time
	for _, e := range list {
		switch {
		case e.Created.After(now) && slices.ContainsFunc(placed, e.hasLessThan):
			placed = slices.Insert(placed, slices.IndexFunc(placed, e.hasLessThan), e)
		case !e.Created.After(lastFollowed):
			placed = appendBeforeFollowers(placed, e)
		default:
			placed = append(placed, e)
		}
		for _, date := range e.Follows {
			if date.After(lastFollowed) {
				lastFollowed = date
			}
		}
	}
	return placed
}

func appendBeforeFollowers(list []Entry, e Entry) []Entry {
	if !slices.ContainsFunc(list, e.hasLessThan) {
		return append(list, e)
	}
	var before, after []Entry
	for _, other := range list {
		follows := len(after) > 0 || other.follows(e.Created)
		if follows && e.hasLessThan(other) {
			after = append(after, other)
		} else {
			before = append(before, other)
		}
	}
	return slices.Concat(before, []Entry{e}, after)
}

func (e Entry) follows(date time.Time) bool {
	isLeftOut := len(e.Follows) == maxFollowed && date.Before(e.Follows[0])
	return isLeftOut || slices.ContainsFunc(e.Follows, date.Equal)
}

// rivalOf returns the snapshot with the most writes, if that is not the last one of a list. Either a disk or
// a clock went back between the two, and neither shows which.
func rivalOf(list []Entry) (rival Entry, found bool) {
	rival = list[len(list)-1]
	for _, e := range list {
		if e.Epoch.ID == rival.Epoch.ID && rival.hasLessThan(e) {
			rival = e
			found = true
		}
	}
	return rival, found
}

// hasLessThan reports whether another snapshot of the cluster has a higher revision.
func (e Entry) hasLessThan(other Entry) bool {
	return e.Revision > 0 && other.Cluster == e.Cluster && other.Revision > e.Revision
}
