package store

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// memory is the medium of tmpfs and of RAM disks.
const memory = "memory"

// mediaOf returns a name for each disk that stores a directory, or would if that were created. Partitions, logical
// volumes and subvolumes count as the disks beneath them. A file system without a disk stands for itself.
func mediaOf(dir string) []string {
	for !atomicfile.Exists(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	var file unix.Stat_t
	var system unix.Statfs_t
	if unix.Stat(dir, &file) != nil || unix.Statfs(dir, &system) != nil {
		return nil
	}
	device := file.Dev
	switch uint32(system.Type) {
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
		return []string{memory}
	case unix.BTRFS_SUPER_MAGIC: // Each subvolume has a device number of its own.
		device = cmp.Or(mountedDevice(dir), device)
	}
	return mediaBeneath(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(device), unix.Minor(device)))
}

// mountedDevice returns the number of the device from which a directory is mounted, or 0.
func mountedDevice(dir string) uint64 {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return 0
	}
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return m.FSType != "btrfs" || !strings.HasPrefix(dir+"/", strings.TrimSuffix(m.Mountpoint, "/")+"/"), false
	})
	if err != nil || len(mounts) == 0 {
		return 0
	}
	nearest := slices.MaxFunc(mounts, func(a, b *mountinfo.Info) int { return len(a.Mountpoint) - len(b.Mountpoint) })
	var source unix.Stat_t
	if err := unix.Stat(nearest.Source, &source); err != nil {
		return unix.Mkdev(uint32(nearest.Major), uint32(nearest.Minor))
	}
	return source.Rdev
}

// mediaBeneath is mediaOf for the link to a block device in sysfs.
func mediaBeneath(link string) (media []string) {
	device, err := filepath.EvalSymlinks(link)
	if err != nil {
		return []string{link}
	}
	if atomicfile.Exists(device + "/partition") {
		device = filepath.Dir(device)
	}
	if name := filepath.Base(device); strings.HasPrefix(name, "zram") || strings.HasPrefix(name, "ram") {
		return []string{memory}
	}
	backing, _ := os.ReadFile(device + "/loop/backing_file") // Only loop devices have it.
	file := strings.TrimSpace(string(backing))
	if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
		return mediaOf(file)
	}
	lower, _ := os.ReadDir(device + "/slaves") // A plain disk has none.
	for _, entry := range lower {
		media = append(media, mediaBeneath(device+"/slaves/"+entry.Name())...)
	}
	return append(media, device)
}
