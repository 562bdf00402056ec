package deletions

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

const (
	// burstGap is the pause that ends a burst. It is longer than the default grace period of pods, for which scripts
	// wait between two deletions.
	burstGap = time.Minute
	// maxBurst ends a burst that never pauses. The API server keeps the revisions of at least five minutes.
	maxBurst = 4 * time.Minute
)

// event is a write with an effect.
type event struct {
	key      string
	uid      types.UID
	effect   effect
	revision int64
	at       time.Time
}

// burst is a series of deletions in one namespace. The revision before the first of them contains the last version
// of each deleted object.
type burst struct {
	deletions []event // never empty
	// changes has the revision of the last change of each key during the burst.
	changes               map[string]int64
	lastChange, lastBound int64
	// isDecided is set when the snapshot is saved, or none is needed whatever else the burst deletes.
	isDecided bool
	entry     Entry // has no name unless the snapshot is saved
}

func (b *burst) base() int64 { return b.deletions[0].revision - 1 }

func (b *burst) last() event { return b.deletions[len(b.deletions)-1] }

func (b *burst) has(e effect) bool {
	return slices.ContainsFunc(b.deletions, func(d event) bool { return d.effect == e })
}

// waitsSince returns the time of the first deletion that still waits for a snapshot.
func (b *burst) waitsSince() (at time.Time, waits bool) {
	i := slices.IndexFunc(b.deletions, func(d event) bool { return d.effect > deletedMinor })
	if b.isDecided || i < 0 {
		return time.Time{}, false
	}
	return b.deletions[i].at, true
}

// end returns when the burst ends, unless another deletion follows.
func (b *burst) end() time.Time { return b.last().at.Add(burstGap) }

// note records a change during the burst.
func (b *burst) note(e event) {
	b.changes[e.key] = e.revision
	b.lastChange = e.revision
	if e.effect == bound {
		b.lastBound = e.revision
	}
}

// needs returns the oldest revision that contains all that a deletion removes.
func (b *burst) needs(d event) int64 {
	if d.effect == deletedNamespace {
		return b.lastChange
	}
	return max(b.changes[d.key], b.lastBound)
}

// splitAfter moves the deletions after a revision to a new burst, which ends with d.
func (b *burst) splitAfter(revision int64, d event) *burst {
	kept := len(b.deletions)
	for b.deletions[kept-1].revision > revision {
		kept--
	}
	next := &burst{deletions: append(slices.Clone(b.deletions[kept:]), d), changes: b.changes, lastChange: b.lastChange, lastBound: b.lastBound}
	maps.DeleteFunc(next.changes, func(_ string, changed int64) bool { return changed <= next.base() })
	b.deletions, b.changes = b.deletions[:kept], nil
	return next
}

// series is the bursts of a namespace that are not finished, the oldest first. Only the last one can continue.
type series []*burst

// open returns the burst that a deletion at a time continues, or nil.
func (s series) open(now time.Time) *burst {
	if len(s) == 0 || !now.Before(s[len(s)-1].end()) {
		return nil
	}
	return s[len(s)-1]
}

// add returns the series with a deletion. The deletion of an object that has changed during the burst begins another
// one. That starts with the first deletion after the change, which can be the first step of an uninstallation.
func (s series) add(d event) series {
	b := s.open(d.at)
	if b == nil {
		return append(s, &burst{deletions: []event{d}, changes: map[string]int64{}})
	}
	if needed := b.needs(d); needed > b.base() {
		return append(s, b.splitAfter(needed, d))
	}
	if d.at.Sub(b.deletions[0].at) > maxBurst {
		// The last minute can be the start of something new, so the next burst takes it over.
		kept := b.deletions[0].revision
		for _, earlier := range b.deletions {
			if d.at.Sub(earlier.at) > burstGap {
				kept = earlier.revision
			}
		}
		return append(s, b.splitAfter(kept, d))
	}
	b.deletions = append(b.deletions, d)
	return s
}

// waiting returns the bursts that wait for a snapshot.
func (s series) waiting() (list []*burst) {
	for _, b := range s {
		if _, waits := b.waitsSince(); waits {
			list = append(list, b)
		}
	}
	return list
}
