package copies

import (
	"cmp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// clockSkew is by how much the clocks of two machines may differ before one of them counts as wrong.
const clockSkew = time.Minute

// maxUndated limits what the list of a node can add to an operation.
const maxUndated = 100

// timesInOrder returns times for a list that starts with the newest backup. After the clock was set back, they
// differ from the recorded ones: none is in the future, or before that of the volume's previous backup.
func (f Facts) timesInOrder(list []repository.Stored) []time.Time {
	times := make([]time.Time, len(list))
	next := map[string]time.Time{} // by origin
	for i, b := range list {
		times[i] = b.Time
		if b.Time.After(f.Now) {
			times[i] = cmp.Or(next[b.Repository.Origin()], f.Now).Add(-time.Nanosecond)
		}
		next[b.Repository.Origin()] = times[i]
	}
	previous := map[string]time.Time{}
	for i, b := range slices.Backward(list) {
		if before := previous[b.Repository.Origin()]; times[i].Before(before) {
			times[i] = before.Add(time.Nanosecond)
		}
		previous[b.Repository.Origin()] = times[i]
	}
	return times
}

// rankMisdated orders copies by their kinds where a wrong clock has made their dates meaningless. It marks
// them, so that a choice names the one that it does not take. The backups must start with the newest.
func (f Facts) rankMisdated(list []Copy) {
	asListed := slices.Clone(list)
	for i, c := range asListed {
		if c.Kind == Backup || c.State == InUse || c.State == Unreachable {
			continue
		}
		backups := filter(asListed, c.sharesVolumeWithBackup)
		list[i].fromFuture = f.isFuture(c.Entry.DataTime())
		list[i].misdated = list[i].fromFuture || f.mayFollowMisdated(c, backups)
		if len(backups) == 0 || !list[i].misdated || c.State != Usable {
			continue
		}
		newest := backups[0]
		switch {
		case list[i].fromFuture && c.Entry.DataTime().Before(newest.Date()): // the same clock has dated them
			list[i].Time = newest.Time.Add(-time.Nanosecond)
		case c.outlasts(newest):
			putBackupsBehind(list, c)
		}
	}
	rankFutureSources(list)
}

func (f Facts) isFuture(t time.Time) bool { return t.After(f.Now.Add(clockSkew)) }

func (c Copy) sharesVolumeWithBackup(b Copy) bool { return b.Kind == Backup && c.IsOf(b.Identity) }

// outlasts reports whether an entry is of a kind that gets the writes of the other's volume until its end.
func (c Copy) outlasts(other Copy) bool {
	isLastState := c.Entry.IsStandby() || c.Entry.Reason == volumedir.ClaimDeleted
	return isLastState && c.State == Usable && c.Volume == other.Volume && !c.Entry.Diverged
}

// mayFollowMisdated reports whether the first backup shows a wrong clock, and a copy can be from after it.
func (f Facts) mayFollowMisdated(c Copy, backups []Copy) bool {
	if len(backups) == 0 {
		return false
	}
	newest := backups[0]
	clockWentBack := len(newest.Backup.Follows) > 0 || !newest.Time.Equal(newest.Date())
	lastPlausible, found := first(backups, func(b Copy) bool { return !f.isFuture(b.Date()) })
	isClearlyOlder := found && !c.Time.After(lastPlausible.Date())
	return clockWentBack && !isClearlyOlder
}

// putBackupsBehind makes the backups of an entry's volume older than it, and keeps their order.
func putBackupsBehind(list []Copy, entry Copy) {
	limit := entry.Time
	for i, b := range list {
		if entry.sharesVolumeWithBackup(b) && !b.Time.Before(limit) {
			limit = limit.Add(-time.Nanosecond)
			list[i].Time = limit
		}
	}
}

// rankFutureSources puts what a move or a conversion has left, if its date is in the future, behind the
// last state of its volume.
func rankFutureSources(list []Copy) {
	for i, c := range list {
		isSource := c.Entry.Reason == volumedir.VolumeMoved || c.Entry.Reason == volumedir.Converted
		if !isSource || !c.fromFuture {
			continue
		}
		for _, last := range list {
			if last.outlasts(c) && !last.fromFuture && !c.isSourceOf(last) && last.Time.Before(list[i].Time) {
				list[i].Time = last.Time.Add(-time.Nanosecond)
			}
		}
	}
}

// IsUndatedAgainst reports whether dates cannot tell which of two copies is the newer one.
func (c Copy) IsUndatedAgainst(other Copy) bool { return c.doubts(other) || other.doubts(c) }

func (c Copy) doubts(other Copy) bool {
	if other.Kind == Backup {
		return c.misdated && c.IsOf(other.Identity)
	}
	return c.fromFuture && other.State == Usable && c.IsOf(other.Identity)
}

// mayOutlastBackup reports whether a copy can be later than a backup, whatever their dates. Nothing shows that
// the last backup had a wrong date, once that has come.
func (c Copy) mayOutlastBackup(b Copy) bool {
	hasEnded := c.Kind == Trash && c.Entry.IsStandby()
	return b.Kind == Backup && c.outlasts(b) && !hasEnded
}

// undated returns the copies that a choice passes over on a guess, and that would expire.
func (r Rule) undated(choice Choice) []Copy {
	taken := choice.Taken
	list := filter(choice.PassedOver, func(c Copy) bool {
		isEntry := c.State == Usable && c.Kind != Directory
		pairGoesOn := c.Kind == Standby && taken.Kind == Directory
		canExpire := c.Kind == Backup || isEntry
		wasDeclined := slices.Contains(taken.Lacks, c.Entry.ID) // in an earlier recovery
		if !canExpire || pairGoesOn || wasDeclined {
			return false
		}
		staysAnyway := c.Kind == Standby && c.Entry.Shape.Node == r.Without && r.Without != ""
		seemsOlder := c.mayOutlastBackup(taken) && !c.Time.After(taken.Time) && !staysAnyway
		return c.IsUndatedAgainst(taken) || seemsOlder
	})
	return list[:min(len(list), maxUndated)]
}
