package room

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// The room is a 64th of the disk, within these bounds in bytes. The largest write needs 3 MiB.
	minRoom, maxRoom = 4 << 20, 32 << 20
	// minInodes is the number of free inodes below which a new file may fail.
	minInodes = 1000
	// ballastName is the file that contains the room on a copy-on-write file system.
	ballastName = "reserve"
)

// Disk is the file system of a datastore.
type Disk struct {
	Room    int64 // bytes to keep in each file that grows
	Free    int64 // bytes
	Full    bool  // a new file may fail, for lack of blocks or inodes
	InPlace bool  // overwriting allocated blocks needs no free space
}

// Measure returns the file system of dir.
func Measure(dir string) (Disk, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err != nil {
		return Disk{}, fmt.Errorf("get free space of %s: %w", dir, err)
	}
	if stat.Blocks == 0 {
		return Disk{}, fmt.Errorf("get free space of %s: %w", dir, errors.ErrUnsupported)
	}
	block := int64(stat.Frsize)
	d := Disk{Room: min(max(int64(stat.Blocks)*block/64, minRoom), maxRoom), Free: int64(stat.Bavail) * block}
	lacksInodes := stat.Files > 0 && stat.Ffree < minInodes
	d.Full = lacksInodes || d.Free < 4*d.Room
	switch uint32(stat.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.TMPFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC:
		d.InPlace = true
	}
	return d, nil
}

// Allocate gives a file blocks up to the offset end, or as many as the disk has. It changes neither the size nor the
// content, and returns the offset up to which the file has blocks. The file must have no holes before start.
func Allocate(f *os.File, start, end int64) int64 {
	const step = 1 << 20
	if has := Allocated(f); has >= end {
		return has
	}
	fd := int(f.Fd())
	if unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, start, end-start) == nil {
		return end
	}
	// Some file systems allocate all or nothing.
	for at := max(start, Allocated(f)-step); at < end; at += step {
		if unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, at, min(step, end-at)) != nil {
			break
		}
	}
	return Allocated(f)
}

// Allocated returns the bytes that a file occupies, or 0 if they are unknown.
func Allocated(f *os.File) int64 {
	var stat unix.Stat_t
	if unix.Fstat(int(f.Fd()), &stat) != nil {
		return 0
	}
	return stat.Blocks * 512
}

// AllocateFile is Allocate for a file that exists. Closing it ends the POSIX locks of this process on the file.
func AllocateFile(path string, start, end int64) int64 {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return 0
	}
	defer f.Close()
	return Allocate(f, start, end)
}

// keepBallast creates the ballast in dir while the disk has plenty of space, and deletes it when the disk is full.
// It reports whether it has freed space.
func keepBallast(dir string, d Disk) (freed bool) {
	path := filepath.Join(dir, ballastName)
	switch exists := atomicfile.Exists(path); {
	case exists && d.Free < d.Room:
		freed = os.Remove(path) == nil
		_ = atomicfile.SyncFileSystem(dir) // without it, btrfs frees the blocks up to 30 seconds later
	case !exists && d.Free > 8*d.Room:
		if f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
			_ = unix.Fallocate(int(f.Fd()), 0, 0, 2*d.Room) // not every file system can
			_ = f.Close()
		}
	}
	return freed
}
