package btrfs

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/btrfs.h and linux/btrfs_tree.h, for Linux 4.18 and later.
const (
	ioctlSetFlags = 0x4008941a // BTRFS_IOC_SUBVOL_SETFLAGS
	ioctlInfo     = 0x81f8943c // BTRFS_IOC_GET_SUBVOL_INFO
	ioctlChildren = 0xd000943d // BTRFS_IOC_GET_SUBVOL_ROOTREF
	topInode      = 256        // BTRFS_FIRST_FREE_OBJECTID
	rootReadOnly  = 1          // BTRFS_ROOT_SUBVOL_RDONLY
)

// infoArgs is struct btrfs_ioctl_get_subvol_info_args.
type infoArgs struct {
	_        [288]byte
	flags    uint64
	uuid     [16]byte
	_        [16]byte
	received [16]byte
	ctransid uint64
	_        [152]byte
}

// childrenArgs is struct btrfs_ioctl_get_subvol_rootref_args.
type childrenArgs struct {
	_     [511]uint64
	count uint8
	_     [7]byte
}

// ErrNoSubvolume reports a plain directory.
var ErrNoSubvolume = errors.New("is no subvolume of btrfs")

// Subvolume describes a subvolume or a snapshot.
type Subvolume struct {
	UUID string
	// Changed is the transaction of the last change that has left the page cache. A snapshot has that of
	// its source.
	Changed uint64
	// Received is set if btrfs receive has finished it.
	Received bool
	// HasNested is set if it contains another subvolume, which its snapshots lack.
	HasNested bool
}

// Inspect describes the subvolume at a path, which must not be a link.
func Inspect(path string) (Subvolume, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return Subvolume{}, err
	}
	defer dir.Close()
	if !isSubvolume(dir) {
		return Subvolume{}, fmt.Errorf("%s %w", path, ErrNoSubvolume)
	}
	var info infoArgs
	if err := ioctl(dir, ioctlInfo, unsafe.Pointer(&info)); err != nil {
		return Subvolume{}, fmt.Errorf("inspect subvolume %s: %w", path, err)
	}
	var children childrenArgs
	err = ioctl(dir, ioctlChildren, unsafe.Pointer(&children))
	if err != nil && !errors.Is(err, unix.EOVERFLOW) {
		return Subvolume{}, fmt.Errorf("list subvolumes in %s: %w", path, err)
	}
	return Subvolume{
		UUID:      hex.EncodeToString(info.uuid[:]),
		Changed:   info.ctransid,
		Received:  info.received != [16]byte{} && info.flags&rootReadOnly != 0,
		HasNested: children.count > 0,
	}, nil
}

// MakeWritable lets the files in a read-only subvolume be deleted.
func MakeWritable(dir *os.File) error {
	if !isSubvolume(dir) {
		return ErrNoSubvolume
	}
	var flags uint64
	return ioctl(dir, ioctlSetFlags, unsafe.Pointer(&flags))
}

func isSubvolume(dir *os.File) bool {
	var system unix.Statfs_t
	if err := unix.Fstatfs(int(dir.Fd()), &system); err != nil {
		return false
	}
	var file unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &file); err != nil {
		return false
	}
	return system.Type == unix.BTRFS_SUPER_MAGIC && file.Ino == topInode
}

func ioctl(dir *os.File, request uintptr, args unsafe.Pointer) error {
	_, _, failure := unix.Syscall(unix.SYS_IOCTL, dir.Fd(), request, uintptr(args))
	if failure != 0 {
		return failure
	}
	return nil
}
