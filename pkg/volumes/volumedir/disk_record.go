package volumedir

import (
	"fmt"
	"path/filepath"

	"github.com/moby/sys/mountinfo"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// DiskRecord is what a node remembers about a separate disk with its volumes. It is stored in the data
// directory, so it can be read while that disk is missing. It is zero if there is no separate disk.
type DiskRecord struct {
	// MountPoint is where the disk was last seen.
	MountPoint string `json:"mountPoint"`
	// Vanished names the devices of the disk, if they have vanished together with the mount.
	Vanished string `json:"vanished,omitempty"`
	// Uncovered names the volumes that the mount had covered. They are older copies, and do not show that a
	// person has given up the vanished disk.
	Uncovered []string `json:"uncovered,omitempty"`
}

// IsUnmounted reports whether the mount point has no file system. It uses no disk.
func (r DiskRecord) IsUnmounted() bool {
	if r.MountPoint == "" {
		return false
	}
	found, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		matches := m.Mountpoint == r.MountPoint && m.FSType != "autofs"
		return !matches, matches
	})
	return err == nil && len(found) == 0
}

// DiskRecordFile returns the path of the DiskRecord.
func (s Storage) DiskRecordFile() string { return filepath.Join(s.records, "disk.json") }

// StoppedFile returns the path of the list of volumes whose writers are stopped, because they would fill the disk.
func (s Storage) StoppedFile() string { return filepath.Join(s.records, "stopped.json") }

// DiskRecord returns the stored record, which is zero if it is missing or cannot be read.
func (s Storage) DiskRecord() DiskRecord {
	var r DiskRecord
	if _, err := atomicfile.ReadJSON(s.DiskRecordFile(), &r); err != nil {
		return DiskRecord{}
	}
	return r
}

// SetDiskRecord stores a record, or removes the file if the record has no mount point.
func (s Storage) SetDiskRecord(r DiskRecord) error {
	if r.MountPoint == "" {
		return atomicfile.Remove(s.DiskRecordFile())
	}
	if err := atomicfile.MkdirAll(s.records, 0o700); err != nil {
		return err
	}
	return atomicfile.WriteJSON(s.DiskRecordFile(), r)
}

// CheckDevice returns an error while the device of the volumes has vanished. The storage directory is then
// a bare mount point, even if all volumes of the node have failed over.
func (s Storage) CheckDevice() error {
	r := s.DiskRecord()
	if r.Vanished == "" {
		return nil
	}
	return fmt.Errorf("the disk of %s is dead, because its device %s has vanished: mount a disk at %s", s.dir, r.Vanished, r.MountPoint)
}

// CheckMounted returns an error while the node waits for the disk of its record. Data in the bare mount point would
// fill another disk, and the next mount would hide it.
func (s Storage) CheckMounted() error {
	if s.nodePath != "" {
		return s.checkNodePath()
	}
	r := s.DiskRecord()
	if !r.IsUnmounted() {
		return nil
	}
	absent, err := s.Absent()
	isAwaited := absent || r.Vanished != ""
	if err != nil || !isAwaited {
		return err
	}
	return fmt.Errorf("the disk of the volumes is not mounted: mount it or a new disk at %s; "+
		"to go on without a separate disk, run on that node: rm %s", r.MountPoint, printable.ShellWord(s.DiskRecordFile()))
}
