package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// shortagePatience gives the node time to find a volume that fills the disk, and a temporary file time to go.
	shortagePatience = 5 * time.Second
	// backupsLimit is for how long of a shortage the trash waits for the deletion of old backups. That needs the leader,
	// which a full disk may have stopped.
	backupsLimit = 2 * time.Minute
	// reportPurgeFor is how long a node reports that it has deleted data before its time.
	reportPurgeFor = 7 * 24 * time.Hour
)

// makeRoom deletes entries for lack of space, unless a restore or move uses that space.
func (s *Sweeper) makeRoom(ctx context.Context, now time.Time) error {
	if len(s.entries) == 0 {
		s.shortSince = time.Time{}
		return nil
	}
	release, err := s.trash.Claim()
	if errors.Is(err, volumedir.ErrProtected) {
		s.shortSince = time.Time{}
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	failed := []error{s.makeRoomForPairs(ctx, now), s.dropSuperseded(ctx, now)}
	isTurn, err := s.isTurnOfTrash(ctx, now)
	if isTurn {
		err = s.giveUpEntries(ctx, now)
	}
	return errors.Join(append(failed, err)...)
}

// dropSuperseded deletes the entries whose data a later copy has, as soon as the disk would fill within minutes.
func (s *Sweeper) dropSuperseded(ctx context.Context, now time.Time) error {
	if !slices.ContainsFunc(s.entries, volumedir.Entry.IsSuperseded) {
		return nil
	}
	var failed []error
	for i, e := range s.entries {
		if !e.IsSuperseded() || !atomicfile.Exists(s.trash.Path(e.ID)) {
			continue
		}
		short, err := s.short(s.trash.Dir(), 0)
		isNeeded := short || s.pressure().Imminent
		if err != nil || !isNeeded {
			return errors.Join(append(failed, err)...)
		}
		if fate := s.fateOf(ctx, s.entries[i:], now, short); fate.IsDispensable() && fate.Why == volumedir.WhySuperseded {
			failed = append(failed, s.reclaim(ctx, e, fate))
		}
	}
	return errors.Join(failed...)
}

// isTurnOfTrash reports whether the disk is still short after the stop of a volume that fills it, and after the
// deletion of old backups. An entry can be the only copy of its data, so it goes last.
func (s *Sweeper) isTurnOfTrash(ctx context.Context, now time.Time) (bool, error) {
	short, err := s.short(s.trash.Dir(), 0)
	if err != nil || !short || s.pressure().Stopping {
		s.shortSince = time.Time{}
		return false, err
	}
	if s.shortSince.IsZero() {
		s.shortSince = now
	}
	lasted := now.Sub(s.shortSince)
	if lasted < s.patience {
		return false, nil
	}
	if s.BackupsGiveWay == nil || lasted >= backupsLimit {
		return true, nil
	}
	limited, cancel := context.WithTimeout(ctx, backupsLimit)
	defer cancel()
	return s.BackupsGiveWay(limited), nil
}

// giveUpEntries deletes the oldest entries while space is short. The former data of claims that were created again
// goes last.
func (s *Sweeper) giveUpEntries(ctx context.Context, now time.Time) error {
	isWorthIt, err := s.isWorthGivingUp(ctx, now)
	if err != nil {
		return err
	}
	if !isWorthIt && !s.trash.TakeRequestForRoom() {
		return nil
	}
	var failed []error
	for _, isLastRound := range []bool{false, true} {
		for i, e := range s.entries {
			short, err := s.short(s.trash.Dir(), 0)
			if err != nil || !short {
				return errors.Join(append(failed, err)...)
			}
			if !atomicfile.Exists(s.trash.Path(e.ID)) {
				continue
			}
			fate := s.fateOf(ctx, s.entries[i:], now, true)
			isItsRound := fate.Kind != volumedir.LastResort || isLastRound
			if !fate.Allows(true) || !isItsRound {
				continue
			}
			failed = append(failed, s.giveUp(ctx, e, fate, now))
			if !isWorthIt { // a single entry makes room for the description of a new entry
				return errors.Join(failed...)
			}
		}
	}
	return errors.Join(failed...)
}

// giveUp deletes an entry if the disk is still short, and records the loss of its data.
func (s *Sweeper) giveUp(ctx context.Context, e volumedir.Entry, fate volumedir.Fate, now time.Time) error {
	path := s.trash.Path(e.ID)
	isLoss := fate.Why != volumedir.WhySuperseded && !isEmpty(ctx, path)
	err := s.reclaimIfShort(ctx, e, fate, 0)
	if isLoss && !atomicfile.Exists(path) {
		return s.trash.NoteEarlyPurge(e, now)
	}
	return err
}

// reportPurges has a problem for each claim that has lately lost data to a full disk.
func (s *Sweeper) reportPurges(ctx context.Context, now time.Time) error {
	purges, err := s.trash.EarlyPurges(now.Add(-reportPurgeFor))
	var problems []error
	for _, claim := range slices.Sorted(maps.Keys(purges)) {
		problems = append(problems, health.Problem{
			Code: health.VolumePurgedEarly, Object: claim, Since: purges[claim],
			Cause:  "the disk was full, so kelp has deleted former data of " + claim + " before its time in the trash was over",
			Remedy: "free some space; kelp volume list " + claim + " shows whether a backup has that data",
		})
	}
	health.Report(ctx, health.VolumePurgedEarly, errors.Join(problems...))
	return err
}
