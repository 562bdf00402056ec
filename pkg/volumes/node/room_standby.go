package node

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// reclaimSuperseded deletes superseded entries in their order, until standby copies have room for some more
// bytes. FateOf returns the current fate of the first of some entries.
func (r reclaimer) reclaimSuperseded(ctx context.Context, entries []volumedir.Entry, bytes int64, fateOf func([]volumedir.Entry) volumedir.Fate) error {
	space, err := disk.Measure(r.trash.Dir())
	if err != nil {
		return err
	}
	need := bytes + btrfs.TrashRoom(space)
	var failed []error
	for i, e := range entries {
		if !e.IsSuperseded() {
			continue
		}
		if err := btrfs.CheckRoom(r.trash.Dir(), need); !errors.Is(err, unix.ENOSPC) {
			return errors.Join(append(failed, err)...)
		}
		if fate := fateOf(entries[i:]); fate.IsDispensable() {
			failed = append(failed, r.reclaimIfShort(ctx, e, fate, need))
		}
	}
	return errors.Join(failed...)
}

// makeRoomForPairs deletes superseded entries before the copies that this node sends or receives would pause.
func (s *Sweeper) makeRoomForPairs(ctx context.Context, now time.Time) error {
	if !slices.ContainsFunc(s.entries, volumedir.Entry.IsSuperseded) {
		return nil
	}
	hasPairs, err := volumedir.At(filepath.Dir(s.trash.Dir())).HasPairs()
	if err != nil || !hasPairs {
		return err
	}
	return s.reclaimSuperseded(ctx, s.entries, 0, func(next []volumedir.Entry) volumedir.Fate { return s.fateOf(ctx, next, now, false) })
}

// makeRoomForStandby deletes superseded entries for a new standby copy. It returns an error unless that fits
// afterwards.
func (t *task) makeRoomForStandby(ctx context.Context) error {
	r := t.reclaimer()
	release, err := r.trash.Claim()
	if err != nil {
		return err
	}
	defer release()
	entries, err := r.trash.ListExpendable()
	if err != nil {
		return err
	}
	err = r.reclaimSuperseded(ctx, entries, t.Room.Bytes, func(next []volumedir.Entry) volumedir.Fate {
		answer, _ := t.AskServers(ctx, volumedir.Question{Entries: []volumedir.AgedEntry{{Entry: next[0]}}}) // without one, the entry stays
		return answer.Fates[next[0].ID]
	})
	if err != nil {
		return err
	}
	space, err := disk.Measure(t.Paths.LocalStorage)
	if err != nil {
		return err
	}
	return space.Check(t.Paths.LocalStorage, t.Room.Bytes+btrfs.ReceiveRoom(space))
}
