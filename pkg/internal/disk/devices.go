package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Device is a whole block device, or stands for a file system that has none.
type Device struct {
	Path     string // in sysfs
	LoopFile string // the file that holds the data of a loop device, else ""
}

// DevicesOf returns the devices that hold an existing directory, the lowest first. It looks beneath
// subvolumes, partitions, logical volumes and RAID, but not beneath the file of a loop device.
func DevicesOf(dir string) []Device {
	m := mountOf(dir)
	if m == nil {
		return nil
	}
	return devicesBeneath(linkOf(m))
}

// DevicesNamed is like DevicesOf for a device with a name of the kernel, such as sda1 or dm-0.
func DevicesNamed(name string) []Device { return devicesBeneath("/sys/class/block/" + name) }

// MountPointOf returns where the file system of an existing directory is mounted, or "" if that is unknown.
func MountPointOf(dir string) string {
	m := mountOf(dir)
	if m == nil {
		return ""
	}
	return m.Mountpoint
}

// mountOf returns the mount that holds an existing directory, or nil.
func mountOf(dir string) *mountinfo.Info {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return nil
	}
	mounts, _ := mountinfo.GetMounts(nil) // without them, no device is known
	nearest := &mountinfo.Info{}
	for _, m := range mounts {
		isAbove := strings.HasPrefix(dir+"/", strings.TrimSuffix(m.Mountpoint, "/")+"/")
		if isAbove && len(m.Mountpoint) >= len(nearest.Mountpoint) {
			nearest = m
		}
	}
	if nearest.Mountpoint == "" {
		return nil
	}
	return nearest
}

// linkOf returns the link in sysfs to the device of a mount. The device number of btrfs is that of no disk.
// Each dataset of ZFS has a number of its own, so a path that cannot exist stands for its pool.
func linkOf(m *mountinfo.Info) string {
	const byNumber = "/sys/dev/block/%d:%d"
	if m.FSType == "zfs" {
		dataset, _, _ := strings.Cut(m.Source, "@")
		pool, _, _ := strings.Cut(dataset, "/")
		return "/dev/zfs/" + pool
	}
	if m.FSType != "btrfs" {
		return fmt.Sprintf(byNumber, m.Major, m.Minor)
	}
	var source unix.Stat_t
	if err := unix.Stat(m.Source, &source); err != nil {
		return "/sys/class/block/" + filepath.Base(m.Source)
	}
	return fmt.Sprintf(byNumber, unix.Major(source.Rdev), unix.Minor(source.Rdev))
}

func devicesBeneath(link string) (list []Device) {
	path, err := filepath.EvalSymlinks(link)
	if err != nil {
		return []Device{{Path: link}}
	}
	if atomicfile.Exists(path + "/partition") {
		path = filepath.Dir(path)
	}
	lower, _ := filepath.Glob(path + "/slaves/*") // a plain disk has none
	for _, link := range lower {
		list = append(list, devicesBeneath(link)...)
	}
	file, _ := os.ReadFile(path + "/loop/backing_file") // only loop devices have it
	return append(list, Device{Path: path, LoopFile: strings.TrimSpace(string(file))})
}
