package volumelist

import (
	"slices"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/volumes"
)

// noRoom returns why a volume does not fit into a place of the last snapshots, unless it was backed up there since.
func (h history) noRoom(v volumes.Volume) string {
	last := h.newest[v.PV.Name]
	for _, set := range lastInEachPlace(h.sets) {
		i := slices.IndexFunc(set.Lacking, func(l volumes.Lack) bool { return l.Claim == v.Name() && l.NoRoom })
		hasFitted := last.Time.After(set.Finished) && last.Repository.Location.Same(set.Location)
		if i >= 0 && !hasFitted && set.Finished.After(v.Claim.CreationTimestamp.Time) {
			return set.Lacking[i].Reason
		}
	}
	return ""
}

// lastInEachPlace returns the set of the last snapshot, and the one before it if two servers take turns.
func lastInEachPlace(sets []volumes.Set) (last []volumes.Set) {
	for _, set := range slices.Backward(sets) {
		if !set.Standalone && !set.Finished.IsZero() && len(last) < 2 {
			last = append(last, set)
		}
	}
	return slices.CompactFunc(last, func(a, b volumes.Set) bool { return a.Location.Same(b.Location) })
}

// staleWithoutRoom returns the reason if a volume that does not fit needs attention. One that has never fitted into the
// default directory is only unprotected. One that has a backup gets three periods, because it may fit on the other server.
func (h history) staleWithoutRoom(hasBackup bool, since time.Time, reason string) string {
	if !hasBackup {
		if h.config.Dir == "" && h.config.SharedDir == "" {
			return ""
		}
		return reason
	}
	schedule, err := cron.ParseStandard(h.config.Schedule)
	if err != nil || h.now.Before(schedule.Next(schedule.Next(schedule.Next(since)))) {
		return ""
	}
	return reason
}
