package volumedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
)

// standbyDir has a directory for each side of each pair of a volume and its standby copy.
const standbyDir = ".standby"

// Side is the part that a node has in a pair.
type Side string

// The sides.
const (
	Sending   Side = "send"
	Receiving Side = "receive"
)

// PairDir returns the directory for one side of the pair with an ID.
func (s Storage) PairDir(side Side, id string) string {
	return filepath.Join(s.dir, standbyDir, string(side), id)
}

// MakePairDir creates the PairDir if needed.
func (s Storage) MakePairDir(side Side, id string) error {
	if !ValidID(id) {
		return fmt.Errorf("invalid ID %q", id)
	}
	if err := s.Make(); err != nil {
		return err
	}
	return atomicfile.MkdirAll(s.PairDir(side, id), 0o700)
}

// Pairs returns the IDs of the pairs in which this node has a side.
func (s Storage) Pairs(side Side) (ids []string, _ error) {
	entries, err := os.ReadDir(s.PairDir(side, ""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list standby copies: %w", err)
	}
	for _, e := range entries {
		if ValidID(e.Name()) {
			ids = append(ids, e.Name())
		}
	}
	return ids, nil
}

// HasPairs reports whether this node sends or receives a standby copy.
func (s Storage) HasPairs() (bool, error) {
	for _, side := range []Side{Sending, Receiving} {
		ids, err := s.Pairs(side)
		if err != nil || len(ids) > 0 {
			return len(ids) > 0, err
		}
	}
	return false, nil
}

// Snapshots returns the directory with the snapshots of a pair.
func (s Storage) Snapshots(side Side, id string) string {
	return filepath.Join(s.PairDir(side, id), "snapshots")
}

// DropSnapshots deletes all that Snapshots has, except for one name. It reports whether there was anything.
func (s Storage) DropSnapshots(ctx context.Context, side Side, id, keep string) (dropped bool, _ error) {
	return dropSnapshotsIn(ctx, s.Snapshots(side, id), keep)
}

func dropSnapshotsIn(ctx context.Context, dir, keep string) (dropped bool, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	for _, e := range entries {
		if e.Name() == keep {
			continue
		}
		dropped = true
		path := filepath.Join(dir, e.Name())
		if btrfs.Delete(ctx, path) == nil {
			continue
		}
		if err := deleteTree(ctx, path); err != nil {
			return dropped, err
		}
	}
	return dropped, nil
}

// DropPair deletes a PairDir. A copy that counts must be in the trash.
func (s Storage) DropPair(ctx context.Context, side Side, id string) error {
	if _, err := s.DropSnapshots(ctx, side, id, ""); err != nil {
		return err
	}
	if err := deleteTree(ctx, s.PairDir(side, id)); err != nil {
		return err
	}
	return atomicfile.SyncFileSystem(s.dir)
}

// PutStandby gives the trash a writable snapshot of a standby copy, unless it has that entry.
func (t Trash) PutStandby(ctx context.Context, snapshot string, e Entry) error {
	if exists(t.Path(e.ID)) {
		return nil
	}
	if _, err := btrfs.Inspect(snapshot); errors.Is(err, btrfs.ErrNoSubvolume) {
		return t.put(snapshot, e) // the storage directory was copied to another disk
	}
	if err := t.describe(e); err != nil {
		return fmt.Errorf("move standby copy to the trash: %w", err)
	}
	return btrfs.WritableSnapshot(ctx, snapshot, t.Path(e.ID))
}

// CompleteAsSubvolume is Complete with a clone of a directory, if verify accepts that clone.
func (g Staging) CompleteAsSubvolume(ctx context.Context, dir string, verify func(clone string) error) error {
	clone := g.path("subvolume")
	if err := checkNothingMountedIn(dir); err != nil {
		return err
	}
	if err := deleteTree(ctx, clone); err != nil {
		return err
	}
	if err := btrfs.Clone(ctx, dir, clone); err != nil {
		return err
	}
	if err := atomicfile.SyncFileSystem(clone); err != nil {
		return err
	}
	if err := verify(clone); err != nil {
		return err
	}
	return rename(clone, g.path("ready"))
}
