package leader

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// historyOf returns what a node needs to stamp the next backup of a volume in a repository.
func historyOf(v volumes.Volume, r repository.Record, backups []repository.Stored) *job.History {
	h := &job.History{After: highestNumber(backups), Inherited: inheritedStamp(backups, v.Shape())}
	if len(r.Backups) > 0 {
		h.Last = r.Backups[len(r.Backups)-1].Stamp.Last()
	}
	return h
}

func highestNumber(backups []repository.Stored) (number int64) {
	for _, b := range backups {
		number = max(number, b.Stamp.Last().Number)
	}
	return number
}

// lastUndisputed returns the newest backup that has not diverged, or zero.
func lastUndisputed(backups []repository.Stored) repository.Stored {
	for _, b := range backups {
		if !b.Diverged {
			return b
		}
	}
	return repository.Stored{}
}

// inheritedStamp returns the history of a directory for which its node reports none. A stamp that a disk has recorded
// passes only to a node that has the volume for the first time: a move of format 6 has left no history there.
// Any other node may have gone back to a time before that stamp, so it inherits nothing.
func inheritedStamp(backups []repository.Stored, shape volumedir.Shape) descent.Stamp {
	last := lastUndisputed(backups)
	nodes := shape.Nodes()
	former := nodes[:len(nodes)-1]
	isFirstStay := slices.Contains(former, last.Repository.Shape.Node) && !slices.Contains(former, shape.Node)
	if last.Stamp.IsRecorded() && !isFirstStay {
		return nil
	}
	return last.Stamp
}

// describeDescent sets the fields of a new backup that relate it to the earlier backups. A static volume has no
// stamp, so the leader numbers its backups itself.
func (b *backupRun) describeDescent(ctx context.Context, v volumes.Volume, next *repository.Backup, all []repository.Stored) error {
	if after := highestNumber(all); next.Stamp.Last().Number <= after {
		next.Stamp = inheritedStamp(all, v.Shape()).Advance("", after)
	}
	next.Follows = repository.DatedAfter(all, next.Time)
	own := slices.DeleteFunc(slices.Clone(all), func(other repository.Stored) bool {
		return !other.Repository.HasDataOf(v.Name(), v.PV.Name, v.Identity().Origin)
	})
	full, found := repository.LostBy(*next, own)
	next.Shrunk = found
	isReported := full.BeforeLoss && !full.LossEnded
	if found && !isReported {
		if full.LossEnded {
			if err := b.Repositories.ChangeBackup(ctx, full, func(now *repository.Backup) { now.LossEnded = false }); err != nil {
				return err
			}
		}
		b.event(ctx, v.Name(), true, "VolumeShrank", "the volume "+describeLoss(full.Backup, *next))
	}
	// Only the later backups show a divergence, and they expire when the claim is deleted.
	later := []descent.Copy{{Kind: descent.Backup, Stamp: next.Stamp}}
	for _, earlier := range own {
		c := earlier.Descent()
		hasDescendant := slices.ContainsFunc(later, func(other descent.Copy) bool { return descent.IsNewer(other, c) })
		if c.Stamp.IsRecorded() && !hasDescendant && !c.Released && !c.Held {
			if err := b.keepBackup(ctx, earlier); err != nil {
				return err
			}
		}
		later = append(later, c)
	}
	return nil
}

// noteSource records the history of the directory that the transfer moves or replaces, once its pods have stopped.
func (m *mover) noteSource(r job.Report) {
	switch {
	case r.Volume.State != volumedir.Present: // its history describes data that is gone
	case m.op.Kind == operation.Move, m.op.Kind == operation.Convert:
		m.Stamp = r.Stamp
	case m.replacesData():
		m.Released = m.Released.Merge(r.Stamp)
	}
}

// stampTarget sets the history of the new directory, and compares it with the backups of the claim. The history
// includes what a person has released, so that the next backup supersedes it.
func (m *mover) stampTarget(ctx context.Context) error {
	if m.Kept && !m.Optional {
		return nil
	}
	all, err := m.c.Repositories.List(ctx)
	if err != nil {
		return err
	}
	backups := repository.BackupsOf(all, func(r repository.Record) bool {
		isOfData := r.Volume == m.Volume || r.Origin() == m.Origin
		return r.Claim == m.Claim && isOfData
	})
	if !m.Kept && m.Stamp.Last().Run != m.op.ID {
		m.Stamp = m.nextStamp(backups)
	}
	if backups, err = m.releaseGone(ctx, backups); err != nil {
		return err
	}
	for i, b := range backups {
		err = errors.Join(err, m.compareWith(ctx, b, i == 0))
	}
	return err
}

// releaseGone lets the newest backups go if the claim lacks their data, and a person has removed the server that had
// them. It returns the other backups, which that removal does not release.
func (m *mover) releaseGone(ctx context.Context, backups []repository.Stored) ([]repository.Stored, error) {
	for i, b := range backups {
		gone, err := m.c.GoneWithServer(ctx, b.Repository.Location)
		isLacked := b.Stamp.IsRecorded() && !m.Stamp.Contains(b.Stamp.Last())
		if err != nil || !gone || !isLacked || b.Diverged {
			return backups[i:], err
		}
		if err := m.c.Repositories.ChangeBackup(ctx, b, (*repository.Backup).Release); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (m *mover) nextStamp(backups []repository.Stored) descent.Stamp {
	stamp := m.Stamp
	keepsData := m.op.Kind == operation.Move || m.op.Kind == operation.Convert
	if last := lastUndisputed(backups); !last.Stamp.IsRecorded() {
		stamp = stamp.Merge(last.Stamp)
	} else if len(stamp) == 0 && keepsData {
		stamp = inheritedStamp(backups, m.Shape)
	}
	stamp = stamp.Merge(m.Released)
	// A recovery is no event of its own, so that the claim can still follow a later directory that it has not seen.
	if m.Recovery && m.IfMissing && stamp.IsRecorded() {
		return stamp
	}
	// A restored cluster can forget this PersistentVolume. Only the stamp then says whose data the directory has.
	if m.Origin != "" && m.Origin != m.Volume {
		stamp = stamp.Merge(descent.Stamp{volumedir.RootOf(m.Origin), volumedir.RootOf(m.Volume)})
	}
	return stamp.Advance(m.op.ID, highestNumber(backups))
}

// compareWith ends the warning of a backup whose data the claim gets. If the claim lacks the data of the newest
// backup, the warning begins now, and not only with the next backup.
func (m *mover) compareWith(ctx context.Context, b repository.Stored, isNewest bool) error {
	isRestored := b.ID == m.Backup.ID && !m.Kept
	isIncluded := isRestored || m.Stamp.Contains(b.Stamp.Last())
	// An entry may have won against a backup without a stamp only because of a wrong date.
	isMisdated := m.Entry != "" && b.Time.After(time.Now().Add(time.Minute))
	isInDoubt := b.Stamp.IsRecorded() || isMisdated
	mustRecordRestore := b.Released || b.BeforeLoss || !b.Stamp.IsRecorded()
	switch {
	case isRestored && mustRecordRestore, isIncluded && b.Diverged:
		return m.c.Repositories.ChangeBackup(ctx, b, func(now *repository.Backup) {
			now.Released = false
			now.SetDiverged(false)
			if isRestored && b.BeforeLoss {
				now.LossEnded = true
			}
		})
	case isNewest && !isIncluded && isInDoubt && !b.Released:
		return m.c.keepBackup(ctx, b)
	}
	return nil
}

// keepBackup makes a backup stay with a warning until a later backup descends from it, or a person releases it.
func (c *controller) keepBackup(ctx context.Context, b repository.Stored) error {
	defer c.changed.Send()
	return c.Repositories.ChangeBackup(ctx, b, func(now *repository.Backup) { now.SetDiverged(true) })
}
