package status

import (
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// History says how far back the backups reach.
type History struct {
	// Snapshots is when the oldest valid snapshot was created.
	Snapshots time.Time `json:"snapshots,omitzero"`
	// AllVolumes is the earliest time to which each volume with a backup can return, and AnyVolume the earliest to
	// which one of them can.
	AllVolumes time.Time `json:"allVolumes,omitzero"`
	AnyVolume  time.Time `json:"anyVolume,omitzero"`
}

func historyOf(snapshots []apis.Snapshot, list []volumelist.Status) (h History) {
	var files oldest
	for _, o := range snapshots {
		if o.Status.State == apis.SnapshotGood {
			files.add(o.Spec.Created, o.Spec.Reason == store.Scheduled)
		}
	}
	h.Snapshots = files.time()
	for _, s := range list {
		if s.Excluded || len(s.Usable) == 0 {
			continue
		}
		first := oldestBackup(s.Usable)
		h.AnyVolume = earlier(h.AnyVolume, first)
		if first.After(h.AllVolumes) {
			h.AllVolumes = first
		}
	}
	return h
}

func oldestBackup(backups []repository.Stored) time.Time {
	var found oldest
	for _, b := range backups {
		found.add(b.Time, b.Scheduled)
	}
	return found.time()
}

// oldest finds the start of a history. Other backups count only while there are no scheduled ones, because a single
// old backup that a person has kept says nothing about the time after it.
type oldest struct{ scheduled, other time.Time }

func (o *oldest) add(t time.Time, isScheduled bool) {
	if isScheduled {
		o.scheduled = earlier(o.scheduled, t)
	} else {
		o.other = earlier(o.other, t)
	}
}

func (o oldest) time() time.Time {
	if o.scheduled.IsZero() {
		return o.other
	}
	return o.scheduled
}

func earlier(known, t time.Time) time.Time {
	if known.IsZero() || t.Before(known) {
		return t
	}
	return known
}

// line returns "" without backups.
func (h History) line(now time.Time) string {
	var parts []string
	if !h.Snapshots.IsZero() {
		parts = append(parts, "snapshots reach back "+since(h.Snapshots, now))
	}
	if !h.AllVolumes.IsZero() {
		text := "backups of volumes reach back " + since(h.AllVolumes, now)
		if longest := since(h.AnyVolume, now); longest != since(h.AllVolumes, now) {
			text += " to " + longest
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}
