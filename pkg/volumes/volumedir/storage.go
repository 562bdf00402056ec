package volumedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// MaxName is the maximum length of the name of a directory, in bytes.
const MaxName = 255

const markerSuffix = ".volume"

// validName matches <PersistentVolume>_<namespace>_<claim>.
var validName = regexp.MustCompile(`^pvc-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}_[a-z0-9-]+_[a-z0-9.-]+$`)

// ValidName reports whether the provisioner could have given a directory this name.
func ValidName(name string) bool { return len(name) <= MaxName && validName.MatchString(name) }

// Storage is a directory with volumes of a node.
type Storage struct {
	dir, records string
	// home is the directory of the node's default Storage, and nodePath is "" for that one.
	home, nodePath string
}

// At returns the default Storage, which is a directory in the data directory. It need not exist.
func At(dir string) Storage {
	return Storage{dir: dir, records: filepath.Join(filepath.Dir(dir), "agent", "volumes"), home: dir}
}

// Marker returns the path of the marker for the directory of a volume.
func Marker(dir string) string {
	return filepath.Join(filepath.Dir(dir), VolumeOf(filepath.Base(dir))+markerSuffix)
}

// NameOf returns the name of the volume that contains a path, or false if there is none.
func (s Storage) NameOf(path string) (string, bool) {
	rest, inside := strings.CutPrefix(filepath.Clean(path), filepath.Clean(s.dir)+"/")
	name, _, _ := strings.Cut(rest, "/")
	return name, inside && ValidName(name)
}

// CheckMount reports whether a path belongs to a volume, and returns an error if pods must not use that
// volume. It marks one that they may use.
func (s Storage) CheckMount(ctx context.Context, path string) (ours bool, err error) {
	name, ours := s.NameOf(path)
	if !ours {
		return false, nil
	}
	v, err := s.Inspect(name)
	if err != nil {
		return true, err
	}
	if err := v.Err(); err != nil {
		return true, Refusal{Cause: err}
	}
	if err := s.Mark(name); err != nil { // a full disk must not stop the pod
		log.G(ctx).WithError(err).WithField("path", v.Path).Warn("failed to mark volume")
	}
	return true, nil
}

// Mark writes the marker and the record of a volume, unless they exist.
func (s Storage) Mark(name string) error {
	if err := s.register(); err != nil {
		return err
	}
	// In this order, because a record without a marker stops the volume.
	for _, file := range []string{Marker(filepath.Join(s.dir, name)), filepath.Join(s.records, name)} {
		if atomicfile.Exists(file) {
			continue
		}
		if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return fmt.Errorf("mark volume: %w", err)
		}
		if err := touch(file); err != nil {
			return fmt.Errorf("mark volume: %w", err)
		}
	}
	return nil
}

// touch creates an empty file that outlasts a power cut. It needs no block, so it usually works on a full
// disk.
func touch(path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// Make creates the storage directory if needed.
func (s Storage) Make() error {
	if err := s.register(); err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(s.dir, storageMode); err != nil {
		return fmt.Errorf("create storage directory: %w", err)
	}
	if err := os.Chmod(s.dir, storageMode); err != nil {
		return fmt.Errorf("set mode of storage directory: %w", err)
	}
	return nil
}

// CheckDisk returns an error if the disk of the volumes seems not to be mounted. It would hide a new
// volume later.
func (s Storage) CheckDisk() error {
	if err := s.CheckDevice(); err != nil {
		return err
	}
	absent, err := s.Absent()
	if err == nil && absent {
		return fmt.Errorf("all volumes in %s are missing: mount its disk, or run kelp doctor for other ways out", s.dir)
	}
	return err
}

// Forget removes the record, the history and the marker of a deleted volume.
func (s Storage) Forget(name string) error {
	if err := atomicfile.Remove(filepath.Join(s.records, name)); err != nil {
		return err
	}
	if err := s.DropStamp(name); err != nil {
		return err
	}
	return atomicfile.Remove(Marker(filepath.Join(s.dir, name)))
}

// names returns the names of the entries of the storage directory and of the records, sorted. Not all
// of them are valid.
func (s Storage) names() ([]string, error) {
	var names []string
	for _, dir := range []string{s.dir, s.records} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("list volumes: %w", err)
		}
		for _, e := range entries {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// List returns the volumes that have a directory or a record, sorted by path.
func (s Storage) List() ([]Volume, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	list := []Volume{}
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return !ValidName(name) }) {
		v, err := s.Inspect(name)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

// Absent reports whether this node has had volumes, and all of them are gone, as if their disk were
// not mounted. It stops at the first one that is present, because each new volume needs the answer.
func (s Storage) Absent() (absent bool, err error) {
	names, err := s.names()
	for _, name := range names {
		if !ValidName(name) {
			continue
		}
		if v, err := s.Inspect(name); err != nil || v.State == Present {
			return false, err
		}
		absent = true
	}
	return absent, err
}
