package volumedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// NodePathParameter is the parameter of a StorageClass that names the directory for its volumes.
const NodePathParameter = "nodePath"

// DefaultDir stands for the default storage directory where "" means no choice.
const DefaultDir = "default"

// NodePathOf returns the node path of the directory of a volume, or "" if that is in no node path.
func NodePathOf(path string) string {
	nodePath := nodepaths.Of(path)
	if !ValidName(filepath.Base(path)) || filepath.Dir(path) != nodepaths.Storage(nodePath) {
		return ""
	}
	return nodePath
}

// In returns the Storage of the same node in a node path, or the default one for "". It need not exist.
func (s Storage) In(nodePath string) Storage {
	if nodePath == "" {
		return At(s.home)
	}
	return Storage{dir: nodepaths.Storage(nodePath), records: nodepaths.Beside(s.home).Records(nodePath), home: s.home, nodePath: nodePath}
}

// Of returns the Storage of the same node that contains a path, or else the default one.
func (s Storage) Of(path string) Storage { return s.In(nodepaths.Of(path)) }

// Dir returns the directory that contains the volumes.
func (s Storage) Dir() string { return s.dir }

// NodePath is "" for the default Storage.
func (s Storage) NodePath() string { return s.nodePath }

// Others returns the Storage of each node path that the node has used. Its disk may be away.
func (s Storage) Others() (list []Storage) {
	for _, nodePath := range nodepaths.Beside(s.home).List() {
		list = append(list, s.In(nodePath))
	}
	return list
}

// AtHand returns the default Storage, and the others whose disks are there.
func (s Storage) AtHand(ctx context.Context) []Storage {
	list := []Storage{s.In("")}
	for _, other := range s.Others() {
		if other.CheckAtHand(ctx) == nil {
			list = append(list, other)
		}
	}
	return list
}

// CheckAtHand returns an error if the disk of a node path hangs, fails or is not mounted. What is in its directory then
// says nothing about its volumes.
func (s Storage) CheckAtHand(ctx context.Context) error {
	if err := disk.Responds(ctx, s.dir); err != nil {
		return err
	}
	if err := s.checkNodePath(); err != nil {
		return err
	}
	_, err := s.names()
	return err
}

// HasRecords reports whether the node knows of a volume in the directory. It does not use that disk.
func (s Storage) HasRecords() bool {
	entries, _ := os.ReadDir(s.records) // without the directory, there are none
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return ValidName(e.Name()) })
}

// ForgetAdvice says how a person makes the node forget a node path.
func (s Storage) ForgetAdvice() string { return "rm -r " + printable.ShellWord(s.records) }

// checkNodePath returns an error unless volumes may be written to the node path. kelp never creates it, and does not
// take the bare mount point of a disk for that disk.
func (s Storage) checkNodePath() error {
	if s.nodePath == "" {
		return nil
	}
	if r := s.DiskRecord(); r.IsUnmounted() {
		return fmt.Errorf("the disk of %s is not mounted: mount it or a new disk at %s", s.nodePath, r.MountPoint)
	}
	info, err := os.Stat(s.nodePath)
	switch {
	case errors.Is(err, os.ErrNotExist), err == nil && !info.IsDir():
		return fmt.Errorf("the node has no directory %s: mount its disk, or create it", s.nodePath)
	case err != nil || nodepaths.Beside(s.home).Has(s.nodePath):
		return err
	}
	return s.checkNewNodePath()
}

// checkNewNodePath returns an error for a directory that would lose volumes. If two names or two nodes had the same
// files, a move between them would take the volume itself for its source.
func (s Storage) checkNewNodePath() error {
	switch {
	case disk.IsOnNetwork(s.nodePath):
		return fmt.Errorf("%s is on a network file system, which cannot have local volumes: use a static volume", s.nodePath)
	case disk.IsVolatile(s.nodePath):
		return fmt.Errorf("%s is in memory, so a reboot would delete its volumes: choose a directory on a disk", s.nodePath)
	}
	actual, err := filepath.EvalSymlinks(s.nodePath)
	if err != nil {
		return err
	}
	for _, other := range append(s.Others(), s.In("")) {
		dir, err := filepath.EvalSymlinks(other.dir)
		isInside := err == nil && contains(dir, actual)
		if isInside || isSameFile(s.dir, other.dir) {
			return fmt.Errorf("%s leads to %s, which has volumes already: name that directory as before", s.nodePath, cmp.Or(other.nodePath, other.dir))
		}
	}
	return nil
}

// register makes the node remember a node path, and the disk on which it is.
func (s Storage) register() error {
	if s.nodePath == "" {
		return nil
	}
	if err := s.checkNodePath(); err != nil {
		return err
	}
	if err := nodepaths.Beside(s.home).Add(s.nodePath); err != nil {
		return err
	}
	mountPoint := disk.MountPointOf(s.nodePath)
	if s.DiskRecord().MountPoint != "" || mountPoint == "/" || mountPoint == disk.MountPointOf(filepath.Dir(s.home)) {
		return nil
	}
	if absent, err := s.Absent(); absent || err != nil { // this mount hides the volumes
		return err
	}
	return s.SetDiskRecord(DiskRecord{MountPoint: mountPoint})
}

// Adopt registers a node path that has volumes of an earlier installation, so that the node lists them.
func (s Storage) Adopt() error {
	if s.nodePath == "" || !exists(s.dir) || s.checkNodePath() != nil {
		return nil
	}
	return s.register()
}
