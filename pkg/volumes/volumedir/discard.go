package volumedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
)

// Discard moves a volume to the trash, if it exists, and forgets it. It returns ErrInUse while a
// container has it.
func (s Storage) Discard(ctx context.Context, name string, origin Origin) error {
	if err := s.Clean(ctx, name, origin); err != nil {
		return err
	}
	dir := filepath.Join(s.dir, name)
	found, err := present(dir)
	if err != nil {
		return fmt.Errorf("remove volume: %w", err)
	}
	if found {
		origin.Reason = cmp.Or(origin.Reason, ClaimDeleted)
		if len(origin.Stamp) == 0 {
			origin.Stamp = s.Stamp(name)
		}
		if err := s.Trash().accept(ctx, dir, newEntry(name, origin)); err != nil {
			return err
		}
	}
	if err := s.Forget(name); err != nil {
		return err
	}
	return s.Release(name)
}

// blocked has the time at which each trash, by its directory, has last lacked the room to describe a deleted volume. A
// full disk could not store that.
var blocked sync.Map

// TakeRequestForRoom reports whether the volume of a deleted claim waits for an older entry to go. It is true only once
// for each attempt to move that volume to the trash.
func (t Trash) TakeRequestForRoom() bool {
	at, found := blocked.LoadAndDelete(t.dir)
	return found && time.Since(at.(time.Time)) < time.Minute
}

// accept is put, for a volume. Deleting a claim is the way out of a full disk. So if not even the
// description fits, and no older entry can make room, the volume of a deleted claim is deleted at once.
func (t Trash) accept(ctx context.Context, dir string, e Entry) error {
	blocked.Delete(t.dir)
	err := t.put(dir, e)
	isFull := errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
	if !isFull || e.Reason != ClaimDeleted {
		return err
	}
	older, listErr := t.ListExpendable()
	if listErr != nil || len(older) > 0 {
		blocked.Store(t.dir, time.Now())
		return errors.Join(err, listErr)
	}
	log.G(ctx).WithField("name", e.Claim).Warn("disk is full, deleting volume without the trash")
	if err := deleteTree(ctx, dir); err != nil {
		return err
	}
	return t.NoteEarlyPurge(e, e.Deleted)
}
