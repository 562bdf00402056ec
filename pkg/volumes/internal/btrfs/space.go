package btrfs

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// CheckRoom is disk.Check, but also counts writes in the page cache, which btrfs reports as free space.
// It syncs only if all those of the machine could change the answer.
func CheckRoom(dir string, need int64) error {
	space, err := disk.Measure(dir)
	if err != nil {
		return err
	}
	if err := space.Check(dir, need); err != nil {
		return err
	}
	if space.Spare()-int64(memory.Unwritten(os.DirFS("/"))) >= need {
		return nil
	}
	if err := atomicfile.SyncFileSystem(dir); err != nil {
		return err
	}
	return disk.Check(dir, need)
}

// Headroom returns the space beyond the reserve below which no snapshot may keep overwritten blocks.
// Applications write into it while the kernel frees them.
func Headroom(space disk.Space) int64 { return min(space.Total*15/100, 4<<30) }

// ResumeRoom returns the space beyond the reserve that a sender needs to continue after a shortage.
func ResumeRoom(space disk.Space) int64 { return Headroom(space) * 5 / 4 }

// ReceiveRoom returns the space beyond the reserve that a received stream leaves. So the copy of another
// node's volume neither pauses the copies of this node's own volumes, nor keeps them paused.
func ReceiveRoom(space disk.Space) int64 {
	return max(ResumeRoom(space), Headroom(space)+receiveMargin)
}

// TrashRoom returns the space beyond the reserve that superseded entries of the trash leave to standby copies.
// It exceeds ReceiveRoom by what can be written while an entry is being deleted.
func TrashRoom(space disk.Space) int64 { return ReceiveRoom(space) + Headroom(space)/2 }

// AwaitShortage returns a *disk.FullError when the Headroom of a directory is in use, and nil when ctx is done.
func AwaitShortage(ctx context.Context, dir string) error {
	return poll.Loop{Every: time.Second}.RunTimed(ctx, func(context.Context) (time.Duration, error) {
		space, err := disk.Measure(dir)
		if err != nil {
			return 0, err
		}
		err = CheckRoom(dir, Headroom(space))
		if errors.Is(err, unix.ENOSPC) {
			return 0, poll.Permanent(err)
		}
		untilFullAtOneGiBPerSecond := time.Duration(space.Spare()>>20) * time.Millisecond
		return min(max(untilFullAtOneGiBPerSecond/2, 100*time.Millisecond), 5*time.Second), err
	})
}

// Reclaim makes the space of deleted subvolumes return sooner than with the periodic transactions. The
// first sync wakes the kernel's cleaner, and the others commit its work.
func Reclaim(ctx context.Context, dir string) {
	for range 3 {
		_ = run(ctx, "filesystem", "sync", dir) // the space also returns without it
	}
}
