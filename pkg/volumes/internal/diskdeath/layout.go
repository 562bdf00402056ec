package diskdeath

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// reading is what a look learns about a file system without writing to it.
type reading struct {
	device   uint64 // changes with the file system
	readOnly bool
	uuid     string // empty unless it is btrfs
	errors   uint64 // the I/O errors that btrfs has counted
}

func read(ctx context.Context, dir string) (reading, error) {
	return disk.Ask(ctx, disk.Request{Dir: dir, Operation: "look at", Limit: patience}, func() (reading, error) {
		var file unix.Stat_t
		if err := unix.Stat(dir, &file); err != nil {
			return reading{}, err
		}
		var system unix.Statfs_t
		if err := unix.Statfs(dir, &system); err != nil {
			return reading{}, err
		}
		r := reading{device: file.Dev, readOnly: system.Flags&unix.ST_RDONLY != 0}
		if uint32(system.Type) != unix.BTRFS_SUPER_MAGIC {
			return r, nil
		}
		found, err := disks.ReadBtrfs(dir)
		r.uuid = found.UUID
		for _, device := range found.Errors {
			r.errors += device.Write + device.Read + device.Flush
		}
		return r, err
	})
}

// layout says where a file system is mounted, and which devices hold it.
type layout struct {
	mountPoint string
	// separate is set unless the file system also holds the data directory.
	separate bool
	media    media
	// names are those by which the log of the kernel can know a btrfs.
	names []string
}

// layoutOf returns the layout of the file system with a storage directory. The UUID is that of a reading.
func layoutOf(ctx context.Context, dir, uuid string) (layout, error) {
	return disk.Ask(ctx, disk.Request{Dir: dir, Operation: "find devices of", Limit: patience}, func() (layout, error) {
		l := layout{mountPoint: disk.MountPointOf(dir)}
		if l.mountPoint == "" {
			return l, errors.New("no mount contains " + dir)
		}
		l.separate = l.mountPoint != disk.MountPointOf(filepath.Dir(dir))
		l.names = membersOf(uuid)
		var devices []disk.Device
		for _, name := range l.names {
			devices = append(devices, disk.DevicesNamed(name)...)
		}
		if len(l.names) == 0 {
			devices = disk.DevicesOf(dir)
		}
		l.media = mediaAmong(devices)
		for i, m := range l.media {
			if m.LoopFile != "" {
				l.media[i].beneath = mediaAmong(disk.DevicesOf(m.LoopFile))
			}
		}
		return l, nil
	})
}

// membersOf returns the names of all devices of a btrfs. The table of mounts names only one of them.
func membersOf(uuid string) (names []string) {
	if uuid == "" {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Join("/sys/fs/btrfs", uuid, "devices")) // a container can lack it
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
