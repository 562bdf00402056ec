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

// rankMisdated orders the standby copies and the trash against the backups where a wrong clock has made their
// dates meaningless. It marks these entries, so that a choice names the side that it does not take. The
// backups in the list must start with the newest.
func (f Facts) rankMisdated(list []Copy) {
	asListed := slices.Clone(list)
	for i, c := range asListed {
		if c.Entry.ID == "" || c.State != Usable {
			continue
		}
		backups := filter(asListed, c.sharesVolumeWithBackup)
		if len(backups) == 0 || !f.datesAreDoubtful(c, backups) {
			continue
		}
		list[i].misdated = true
		newest := backups[0]
		date := c.Entry.DataTime()
		bothInFuture := date.After(f.Now.Add(clockSkew)) && date.Before(newest.Date())
		switch {
		case bothInFuture: // the same clock has dated them
			list[i].Time = newest.Time.Add(-time.Nanosecond)
		case c.outlastsBackup(newest):
			putBackupsBehind(list, c)
		}
	}
}

func (c Copy) sharesVolumeWithBackup(b Copy) bool { return b.Kind == Backup && c.IsOf(b.Identity) }

// outlastsBackup reports whether an entry is of a kind that gets the writes of a volume until its end.
func (c Copy) outlastsBackup(b Copy) bool {
	isLastState := c.Kind == Standby || c.Entry.Reason == volumedir.ClaimDeleted
	return isLastState && c.Volume == b.Volume && !c.Entry.Diverged
}

// datesAreDoubtful reports whether an entry can be from before and from after the first of the backups.
func (f Facts) datesAreDoubtful(entry Copy, backups []Copy) bool {
	if entry.Entry.DataTime().After(f.Now.Add(clockSkew)) {
		return true
	}
	newest := backups[0]
	clockWentBack := len(newest.Backup.Follows) > 0 || !newest.Time.Equal(newest.Date())
	lastPlausible, _ := first(backups, func(b Copy) bool { return !b.Date().After(f.Now.Add(clockSkew)) })
	return clockWentBack && entry.Time.After(lastPlausible.Date())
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

// isUndatedAgainst reports whether dates cannot tell which of two copies is the newer one.
func (c Copy) isUndatedAgainst(other Copy) bool {
	return (c.misdated && c.sharesVolumeWithBackup(other)) || (other.misdated && other.sharesVolumeWithBackup(c))
}
