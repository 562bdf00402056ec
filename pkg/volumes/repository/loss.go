package repository

import (
	"context"
	"slices"
)

// minLoss is the least loss that counts unless a volume is empty afterwards, in bytes.
const minLoss = 1 << 20

// LostMostOf reports whether a backup has less than half the data of an earlier one.
func (b Backup) LostMostOf(earlier Backup) bool {
	matters := b.Bytes == 0 || earlier.Bytes-b.Bytes >= minLoss
	return matters && b.Bytes < earlier.Bytes-b.Bytes
}

// LastFull returns the backup from before a volume has lost most of its data, if it has. Its backups
// are the newest first.
func LastFull(backups []Stored) (full Stored, found bool) {
	for i, b := range slices.Backward(backups) {
		if !b.BeforeLoss || !backups[0].LostMostOf(b.Backup) {
			continue
		}
		// A restore of the cluster can bring back a mark that had ended, and a scan can add later backups.
		hasData := func(later Stored) bool { return !later.LostMostOf(b.Backup) }
		if !slices.ContainsFunc(backups[:i], hasData) {
			return b, true
		}
		full = b
		found = true
	}
	return full, found
}

// UnmarkedFull returns the newest backup with the lost data, if it is later than that of LastFull. A scan
// can add one after the loss.
func UnmarkedFull(backups []Stored) (Stored, bool) {
	marked, found := LastFull(backups)
	if !found {
		return Stored{}, false
	}
	newest := backups[slices.IndexFunc(backups, func(b Stored) bool { return !b.LostMostOf(marked.Backup) })]
	return newest, !newest.BeforeLoss && !newest.LossEnded && backups[0].LostMostOf(newest.Backup)
}

// ByVolume returns the backups of each volume, the newest first.
func ByVolume(all map[string]Record) map[string][]Stored {
	found := map[string][]Stored{}
	for _, b := range BackupsOf(all, func(Record) bool { return true }) {
		found[b.Repository.Volume] = append(found[b.Repository.Volume], b)
	}
	return found
}

// MarkLoss sets BeforeLoss of a backup.
func (s Records) MarkLoss(ctx context.Context, b Stored, beforeLoss bool) error {
	if b.BeforeLoss == beforeLoss {
		return nil
	}
	return s.changeBackup(ctx, b, func(now *Backup) {
		now.BeforeLoss = beforeLoss
		now.LossEnded = !beforeLoss
	})
}

// MarkAddedFull sets BeforeLoss of the backup that UnmarkedFull finds, if any.
func (s Records) MarkAddedFull(ctx context.Context, backups []Stored) error {
	full, found := UnmarkedFull(backups)
	if !found {
		return nil
	}
	return s.MarkLoss(ctx, full, true)
}

// MarkDiverged sets Diverged of a backup.
func (s Records) MarkDiverged(ctx context.Context, b Stored, diverged bool) error {
	if b.Diverged == diverged {
		return nil
	}
	return s.changeBackup(ctx, b, func(now *Backup) {
		now.Diverged = diverged
		now.Undated = false
		now.DivergenceEnded = !diverged
	})
}

// MarkUndated sets Diverged and Undated of a backup.
func (s Records) MarkUndated(ctx context.Context, b Stored) error {
	return s.changeBackup(ctx, b, func(now *Backup) {
		now.Diverged = true
		now.Undated = true
		now.DivergenceEnded = false
	})
}

func (s Records) changeBackup(ctx context.Context, b Stored, change func(*Backup)) error {
	return s.Change(ctx, b.Repository, func(now *Record) {
		if i := slices.IndexFunc(now.Backups, func(other Backup) bool { return other.ID == b.ID }); i >= 0 {
			change(&now.Backups[i])
		}
	})
}
