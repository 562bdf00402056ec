package volumedir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// State says whether pods may use the directory of a volume.
type State string

// The states of a volume.
const (
	Present  State = "present"
	Missing  State = "missing"  // there is no directory
	Replaced State = "replaced" // the directory is not the one that the provisioner created
)

// Volume is the directory of a volume on a node.
type Volume struct {
	Path  string `json:"path"`
	State State  `json:"state"`
	// Held is set while a restore or a move keeps pods from mounting it.
	Held bool `json:"held,omitempty"`
	// Pinned is set, together with Held, while it waits for the restores of other volumes.
	Pinned bool `json:"pinned,omitempty"`
	// Subvolume is the UUID of the directory in an Inventory, if that is a subvolume of btrfs.
	Subvolume string `json:"subvolume,omitempty"`
}

// Inspect returns the state of a volume. It changes nothing.
func (s Storage) Inspect(name string) (Volume, error) {
	v := Volume{Path: filepath.Join(s.dir, name), State: Present, Pinned: atomicfile.Exists(s.pinFile(name))}
	v.Held = v.Pinned || atomicfile.Exists(s.holdFile(name))
	info, err := os.Stat(v.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		v.State = Missing
	case err != nil:
		return v, fmt.Errorf("inspect volume: %w", err)
	case !info.IsDir():
		v.State = Replaced
	case atomicfile.Exists(Marker(v.Path)):
	case atomicfile.Exists(filepath.Join(s.records, name)), isPlaceholder(v.Path, info):
		v.State = Replaced
	}
	return v, nil
}

// isPlaceholder reports whether a directory looks like those that the kubelet and containerd create
// for a missing host path. All provisioners have used the mode 0777.
func isPlaceholder(path string, info fs.FileInfo) bool {
	if info.Mode().Perm() != 0o755 {
		return false
	}
	dir, err := os.Open(path)
	if err != nil {
		return false
	}
	defer dir.Close()
	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

// Problem returns why pods cannot use a volume, or "".
func (v Volume) Problem() string {
	switch v.State {
	case Missing:
		return fmt.Sprintf("directory %s is missing", v.Path)
	case Replaced:
		return fmt.Sprintf("directory %s is not the one that kelp created: its marker %s is missing", v.Path, filepath.Base(Marker(v.Path)))
	}
	return ""
}

// Err returns the problem of a volume with the ways out, or nil.
func (v Volume) Err() error {
	if v.Pinned {
		return fmt.Errorf("volume %s waits for the other volumes of kelp volume restore: if that has ended, repeat it; "+
			"kelp volume cancel releases the volume as it is", v.Path)
	}
	if v.Held {
		return fmt.Errorf("volume %s is being imported, restored or moved: kelp volume list shows the progress, and kelp volume cancel releases it", v.Path)
	}
	if v.State == Present {
		return nil
	}
	return fmt.Errorf("%s: mount its disk; or run kelp volume restore CLAIM --prefer newest; kelp doctor shows other ways out", v.Problem())
}

// holds returns the directory of holds and pins. Those of a node path are with its records, because a restore into
// another directory must also hold a volume whose disk is away.
func (s Storage) holds() string {
	if s.nodePath != "" {
		return s.records
	}
	return s.dir
}

func (s Storage) holdFile(name string) string {
	return filepath.Join(s.holds(), VolumeOf(name)+".hold")
}

// Hold keeps pods from mounting a volume until Release, also after a reboot.
func (s Storage) Hold(name string) error {
	if err := atomicfile.MkdirAll(s.holds(), storageMode); err != nil {
		return fmt.Errorf("hold volume: %w", err)
	}
	if err := touch(s.holdFile(name)); err != nil {
		return fmt.Errorf("hold volume: %w", err)
	}
	return nil
}

// Release ends a Hold and a Pin, if there are any.
func (s Storage) Release(name string) error {
	if err := s.removeHold(s.pinFile(name)); err != nil {
		return err
	}
	return s.EndHold(name)
}

// EndHold ends a Hold, if there is one, and leaves a Pin.
func (s Storage) EndHold(name string) error { return s.removeHold(s.holdFile(name)) }

func (s Storage) removeHold(file string) error {
	switch err := os.Remove(file); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("release volume: %w", err)
	}
	return atomicfile.SyncDir(s.holds())
}
