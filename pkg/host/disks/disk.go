package disks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
)

// Disk is what is known about a file system.
type Disk struct {
	Dir        string // the first directory of kelp on it
	Role       Role
	Space      disk.Space
	Used       int64  // bytes, without those that the file system keeps free for root
	Inodes     uint64 // 0 if it has no fixed number
	FreeInodes uint64
	InMemory   bool
	ReadOnly   bool
	Err        error   // of the measurement or of the last write; see ConditionOf
	Btrfs      *Btrfs  // nil for other file systems, and if it was not read
	Usage      []Share // nil unless it was counted
	Growth     string  // the disk.Pressure.Cause of one that is short

	id       string // tells file systems apart; empty if the measurement has failed
	checkDir string // takes the file of the checks
}

// Condition is what the result of a check says about a disk.
type Condition string

// The conditions. A slow disk is Working if it responds within the limit of the check.
const (
	Working      Condition = "working"
	Full         Condition = "full"
	ReadOnly     Condition = "read-only"
	Failing      Condition = "failing" // it reports I/O errors
	Unresponsive Condition = "unresponsive"
	Unknown      Condition = "unknown" // the check has failed for another reason
)

// ConditionOf returns the meaning of Disk.Err, or of the result of disk.CheckWrite.
func ConditionOf(err error) Condition {
	if err == nil {
		return Working
	}
	if _, hanging := errors.AsType[*disk.HangError](err); hanging {
		return Unresponsive
	}
	switch health.DiskFault(err.Error()) {
	case health.DiskFull:
		return Full
	case health.DiskReadOnly:
		return ReadOnly
	case health.DiskFailing:
		return Failing
	}
	return Unknown
}

// Measure returns the space and the inodes of each file system that has one of the directories. It
// writes nothing, and waits for a disk until the limit or the end of ctx.
func Measure(ctx context.Context, dirs []Dir, limit time.Duration) []Disk {
	answers := fanout.Ask(ctx, dirs, 0, func(ctx context.Context, dir Dir) (Disk, error) {
		return measureWithin(ctx, dir.Path, limit)
	})
	var list []Disk
	for _, a := range answers {
		missing := errors.Is(a.Err, fs.ErrNotExist) || errors.Is(a.Err, unix.ENOTDIR)
		if missing || errors.Is(a.Err, fs.ErrPermission) {
			continue // this role lacks it, or a command runs without root
		}
		d := a.Value
		d.Dir = a.Machine.Path
		d.Role = a.Machine.Role
		d.Err = a.Err
		d.checkDir = d.Dir
		i := slices.IndexFunc(list, d.isPartOf)
		if i < 0 {
			list = append(list, d)
			continue
		}
		list[i].Role = max(list[i].Role, d.Role)
		if d.Role == Scratch {
			list[i].checkDir = d.Dir
		}
	}
	return list
}

func (d Disk) isPartOf(other Disk) bool {
	if d.Err != nil {
		return other.Err != nil && isBelow(d.Dir, other.Dir)
	}
	return d.id == other.id && d.ReadOnly == other.ReadOnly // a single mount of it can be read-only
}

func measureWithin(ctx context.Context, dir string, limit time.Duration) (Disk, error) {
	return disk.Ask(ctx, disk.Request{Dir: dir, Operation: "measure", Limit: limit}, func() (Disk, error) {
		d, err := measure(dir)
		if err != nil {
			return Disk{}, fmt.Errorf("measure %s: %w", dir, err)
		}
		return d, nil
	})
}

func measure(dir string) (Disk, error) {
	var file unix.Stat_t
	if err := unix.Stat(dir, &file); err != nil {
		return Disk{}, err
	}
	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err != nil {
		return Disk{}, err
	}
	space, err := disk.Measure(dir)
	if err != nil {
		return Disk{}, err
	}
	d := Disk{Space: space, Inodes: stat.Files, FreeInodes: stat.Ffree, ReadOnly: stat.Flags&unix.ST_RDONLY != 0, id: fmt.Sprint(file.Dev)}
	d.Used = int64(stat.Blocks-stat.Bfree) * int64(stat.Frsize)
	switch uint32(stat.Type) {
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
		d.InMemory = true
	case unix.BTRFS_SUPER_MAGIC: // each subvolume has a device number of its own
		d.id, err = btrfsID(dir)
	}
	return d, err
}
