package disks

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Btrfs is what btrfs knows beyond the free space.
type Btrfs struct {
	// UUID identifies the file system, and is the name of its directory in /sys/fs/btrfs.
	UUID string
	// Errors has the devices with a counter above 0. The counters stay until a person resets them.
	Errors []DeviceErrors
	// MetadataSize and MetadataFree are the bytes that are allocated for metadata, and the part of them
	// that new metadata can use. Both are 0 if data and metadata share their space.
	MetadataSize, MetadataFree int64
	// Unallocated are the bytes of the devices that can still take data or metadata.
	Unallocated int64
}

// DeviceErrors are the error counters of a device.
type DeviceErrors struct {
	Device                                     string
	Write, Read, Flush, Corruption, Generation uint64
}

// lacksMetadataRoom reports whether metadata cannot grow by a fifth. It is usually stored twice.
func (b Btrfs) lacksMetadataRoom() bool { return b.MetadataFree+b.Unallocated/2 < b.MetadataSize/5 }

// The requests, flags and structures of linux/btrfs.h. The program btrfs need not be installed.
const (
	requestFileSystem = 0x8400941f
	requestDevice     = 0xd000941e
	requestCounters   = 0xc4089434
	requestSpaces     = 0xc0109414

	spaceData     = 1
	spaceMetadata = 4
	spaceReserve  = 1 << 49
)

type (
	fileSystemArgs struct {
		MaxID, Devices uint64
		UUID           [16]byte
		_              [992]byte
	}
	deviceArgs struct {
		ID               uint64
		_                [16]byte
		Allocated, Total int64
		_                [379]uint64
		Path             [1024]byte
	}
	countersArgs struct {
		ID, Count, Flags uint64
		Values           [5]uint64
		_                [121]uint64
	}
	spacesArgs struct {
		Slots, Count uint64
		Spaces       [32]struct{ Flags, Total, Used int64 }
	}
)

func ioctl[T any](dir *os.File, request uintptr, args *T) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, dir.Fd(), request, uintptr(unsafe.Pointer(args))); errno != 0 {
		return fmt.Errorf("ask btrfs about %s: %w", dir.Name(), errno)
	}
	return nil
}

const btrfsPrefix = "btrfs-"

func (d Disk) isBtrfs() bool { return strings.HasPrefix(d.id, btrfsPrefix) }

func btrfsID(path string) (string, error) {
	dir, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer dir.Close()
	var system fileSystemArgs
	err = ioctl(dir, requestFileSystem, &system)
	return fmt.Sprintf("%s%x", btrfsPrefix, system.UUID), err
}

// ReadBtrfs asks the kernel about the btrfs that has a directory. That does not wake a disk, but it can
// wait for one that hangs.
func ReadBtrfs(path string) (b Btrfs, err error) {
	dir, err := os.Open(path)
	if err != nil {
		return b, err
	}
	defer dir.Close()
	var system fileSystemArgs
	if err := ioctl(dir, requestFileSystem, &system); err != nil {
		return b, err
	}
	u := system.UUID
	b.UUID = fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
	for id := uint64(1); id <= system.MaxID; id++ {
		err := b.addDevice(dir, id)
		if err != nil && !errors.Is(err, unix.ENODEV) { // a removed device leaves a gap
			return b, err
		}
	}
	err = b.addMetadata(dir)
	return b, err
}

func (b *Btrfs) addDevice(dir *os.File, id uint64) error {
	device := deviceArgs{ID: id}
	if err := ioctl(dir, requestDevice, &device); err != nil {
		return err
	}
	b.Unallocated += device.Total - device.Allocated
	counters := countersArgs{ID: id, Count: 5}
	if err := ioctl(dir, requestCounters, &counters); err != nil {
		return err
	}
	if v := counters.Values; v != [5]uint64{} {
		b.Errors = append(b.Errors, DeviceErrors{unix.ByteSliceToString(device.Path[:]), v[0], v[1], v[2], v[3], v[4]})
	}
	return nil
}

func (b *Btrfs) addMetadata(dir *os.File) error {
	var all spacesArgs
	all.Slots = uint64(len(all.Spaces))
	if err := ioctl(dir, requestSpaces, &all); err != nil {
		return err
	}
	for _, s := range all.Spaces {
		switch {
		case s.Flags&spaceReserve != 0:
			b.MetadataFree -= s.Total
		case s.Flags&(spaceData|spaceMetadata) == spaceMetadata:
			b.MetadataSize += s.Total
			b.MetadataFree += s.Total - s.Used
		}
	}
	b.MetadataFree = max(b.MetadataFree, 0)
	return nil
}
