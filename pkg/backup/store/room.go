package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Room is the space for backups of volumes in a snapshot directory.
type Room struct {
	Space disk.Space
	// Shared is set if the disk also holds volumes or the datastore. Only then is Backups measured, in bytes.
	Shared  bool
	Backups int64
	// Pressure is that of a disk with volumes.
	Pressure disk.Pressure
}

// isCrowded reports whether the backups lack room because of something that is filling the disk, or has been stopped for
// that. It may release its space soon, and a deleted backup would not return.
func (r Room) isCrowded() bool {
	isOvertaken := r.Pressure.Falling && r.Backups > r.half()
	hasRival := r.Pressure.Held || isOvertaken
	return r.Shared && hasRival
}

// MayDelete reports whether old backups may go to make room. On a crowded disk, only its reserve justifies that.
func (r Room) MayDelete() bool {
	if r.Pressure.Stopping {
		return false
	}
	return !r.isCrowded() || r.BeforeReserve() < 0
}

// Left returns how many bytes the backups may grow. It is negative if they take too much.
func (r Room) Left() int64 {
	if r.Space.Total == 0 { // the file system reports no size
		return 1 << 60
	}
	if r.isCrowded() { // small backups of the other volumes go on
		return min(r.BeforeReserve(), max(r.half()-r.Backups, r.Space.Total/200))
	}
	if r.Shared {
		return min(r.BeforeReserve(), r.half()-r.Backups)
	}
	return r.BeforeReserve()
}

// BeforeReserve returns the bytes that can be written until backups must make room on any disk. That is a percent
// before the reserve, in which the trash would lose data that has no other copy.
func (r Room) BeforeReserve() int64 { return r.Space.Spare() - r.Space.Total/100 }

// half returns half of the space that would be free without the backups.
func (r Room) half() int64 { return (r.Space.Free + r.Backups) / 2 }

// Describe names the limit that applies.
func (r Room) Describe() string {
	left := printable.Size(max(r.Left(), 0))
	if r.Left() == r.BeforeReserve() {
		return fmt.Sprintf("%s are left before the reserve of the disk", left)
	}
	return fmt.Sprintf("%s are left of the %s that backups may use, which is half of the free space", left, printable.Size(r.half()))
}

// Room measures the disk of the directory.
func (owner Owner) Room(ctx context.Context) (Room, error) {
	dir := string(owner.Dir)
	request := disk.Request{Dir: dir, Operation: "measure", Limit: disk.Patience}
	room, err := disk.Ask(ctx, request, func() (Room, error) {
		space, err := disk.Measure(dir)
		data := append(nodepaths.AllStorage(owner.Paths.LocalStorage), filepath.Dir(owner.Paths.Epoch))
		shared := slices.ContainsFunc(data, func(other string) bool { return disk.SharesSpace(dir, other) })
		return Room{Space: space, Shared: shared, Pressure: disk.PressureOn(owner.Paths.RunDir, dir)}, err
	})
	if err != nil || !room.Shared {
		return room, err
	}
	room.Backups, err = sizeOf(filepath.Join(dir, repository.Folder))
	return room, err
}

// sizeOf returns the size of the files below a directory. A prune may delete some meanwhile.
func sizeOf(dir string) (bytes int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("measure backups of volumes: %w", err)
		}
		if !e.IsDir() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes, err
}
