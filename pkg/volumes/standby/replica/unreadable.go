package replica

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// retireUnreadable ends a pair whose state cannot be read, if this machine has its directory. Nothing says which
// snapshot counts, so each complete snapshot becomes an entry of the trash that only a person may delete.
func (s *Store) retireUnreadable(ctx context.Context, id string) error {
	ids, err := s.storage.Pairs(volumedir.Receiving)
	if err != nil || !slices.Contains(ids, id) {
		return err
	}
	inbox := s.storage.Snapshots(volumedir.Receiving, id)
	snapshots, err := os.ReadDir(inbox)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, snapshot := range snapshots {
		path := filepath.Join(inbox, snapshot.Name())
		if !snapshot.IsDir() || isPartial(path) {
			continue
		}
		e := volumedir.Entry{ID: entryID(id, snapshot.Name()), Deleted: time.Now()}
		if err := s.storage.Trash().PutStandby(ctx, path, e); err != nil {
			return err
		}
	}
	return s.storage.DropPair(ctx, volumedir.Receiving, id)
}

// isPartial reports whether btrfs shows that the stream of a snapshot has not ended.
func isPartial(path string) bool {
	found, err := btrfs.Inspect(path)
	return err == nil && !found.Received
}
