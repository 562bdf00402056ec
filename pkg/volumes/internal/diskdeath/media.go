package diskdeath

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// medium is a device that stores data itself. A logical volume, a LUKS mapping or a RAID is not a medium: it
// stays when the disk beneath it vanishes, and a person can close it after an unmount.
type medium struct {
	disk.Device
	// identity is that of the directory in sysfs. A device that returns gets a new directory, also if it
	// has the same name and number.
	identity fs.FileInfo
	// beneath holds the file of a loop device.
	beneath media
}

// media are the devices beneath one file system.
type media []medium

// mediaAmong returns the media in a result of disk.DevicesOf.
func mediaAmong(devices []disk.Device) (found media) {
	for _, d := range devices {
		identity, err := os.Stat(d.Path)
		if err == nil && !isStacked(d.Path) { // a file system in memory or on the network has no device
			found = append(found, medium{Device: d, identity: identity})
		}
	}
	return found
}

// isStacked reports whether a device passes its requests to other devices, or did so until they vanished.
func isStacked(dir string) bool {
	lower, _ := os.ReadDir(dir + "/slaves") // a plain disk has none
	return len(lower) > 0 || atomicfile.Exists(dir+"/dm") || atomicfile.Exists(dir+"/md")
}

// hasVanished reports whether the device is gone or empty, as after the loss of an NVMe controller or the
// removal of a card. It reads only sysfs, so it never waits for a disk.
func (m medium) hasVanished() bool {
	isEmpty := m.attribute("size") == "0"
	if m.LoopFile != "" {
		// An unmount detaches the file, and the kernel then gives the loop device to others.
		isAttached := m.attribute("loop/backing_file") == m.LoopFile
		return isEmpty && isAttached || m.beneath.allVanished()
	}
	now, err := os.Stat(m.Path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return isEmpty || !os.SameFile(now, m.identity)
}

func (m medium) attribute(name string) string {
	text, _ := os.ReadFile(filepath.Join(m.Path, name)) // a missing attribute equals no expected value
	return strings.TrimSpace(string(text))
}

func (list media) anyVanished() bool { return slices.ContainsFunc(list, medium.hasVanished) }

// allVanished reports whether no medium is left. A mirror works without some of its media.
func (list media) allVanished() bool {
	for _, m := range list {
		if !m.hasVanished() {
			return false
		}
	}
	return len(list) > 0
}

// String returns the names of the devices.
func (list media) String() string {
	var names []string
	for _, m := range list {
		names = append(names, filepath.Base(m.Path))
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
