package volumedir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// StaticAnnotation includes a PersistentVolume that the provisioner has not created in backups. Its value
// is the node with the data. It does not count on a claim, whose users must not choose what a node reads.
const StaticAnnotation = "backup.kelp.io/node"

// IsStatic reports whether a PersistentVolume is a directory that the provisioner has not created.
func IsStatic(pv *corev1.PersistentVolume) bool {
	if mode := pv.Spec.VolumeMode; mode != nil && *mode == corev1.PersistentVolumeBlock {
		return false
	}
	if h := pv.Spec.HostPath; h != nil && h.Type != nil && *h.Type != "" && !strings.HasPrefix(string(*h.Type), "Directory") {
		return false
	}
	return filepath.IsAbs(PathOf(pv)) && pv.Annotations[NodeAnnotation] == ""
}

// IsIncluded reports whether a PersistentVolume is static, and kelp backs it up.
func IsIncluded(pv *corev1.PersistentVolume) bool { return IsStatic(pv) && NodeOf(pv) != "" }

// IsStaticName reports whether a job or a transfer is for a static volume. These go by their paths.
func IsStaticName(name string) bool { return filepath.IsAbs(name) && filepath.Clean(name) == name }

// Static is the directory of a static volume. kelp fills it only while it is empty, so it never replaces
// or deletes data outside its own storage.
type Static struct {
	Path    string
	storage Storage
}

// Static returns the static volume at a path, or an error if kelp must not read or write there.
func (s Storage) Static(path string) (Static, error) {
	if !IsStaticName(path) {
		return Static{}, fmt.Errorf("invalid path %q", path)
	}
	data := filepath.Dir(s.dir)
	if actual, err := filepath.EvalSymlinks(data); err == nil {
		data = actual
	}
	if contains(path, data) || contains(data, path) {
		return Static{}, fmt.Errorf("directory %s overlaps with kelp's data directory", path)
	}
	for dir := path; dir != "/"; dir = filepath.Dir(dir) {
		// The pods of a volume that contains this one could have made it.
		if _, err := os.Readlink(dir); err == nil {
			return Static{}, fmt.Errorf("%s is a symbolic link: create the PersistentVolume with the real path", dir)
		}
	}
	return Static{path, s}, nil
}

// InspectStatic returns the state of the static volume at a path.
func (s Storage) InspectStatic(path string) (Volume, error) {
	static, err := s.Static(path)
	if err != nil {
		return Volume{}, err
	}
	return static.Inspect()
}

// Inspect returns the state of the volume. An empty directory is Missing, because it may be the mount
// point of a disk that is gone.
func (s Static) Inspect() (Volume, error) {
	v := Volume{Path: s.Path, State: Missing, Held: s.record().Restore != ""}
	dir, err := os.OpenFile(s.Path, unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	} else if err != nil {
		return v, fmt.Errorf("inspect volume: %w", err)
	}
	defer dir.Close()
	names, err := dir.Readdirnames(len(noData) + 1)
	if err != nil && !errors.Is(err, io.EOF) {
		return v, fmt.Errorf("inspect volume: %w", err)
	}
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(noData, name) }) {
		v.State = Present
	}
	return v, nil
}

// Names in a static volume that are not its data.
const (
	lostAndFound = "lost+found"
	restoreDir   = ".kelp-restore"
	acceptFile   = ".kelp-start-empty"
)

var noData = []string{lostAndFound, restoreDir, acceptFile}

// staticRecord is what a node remembers of a static volume.
type staticRecord struct {
	Path string `json:"path"`
	// Mounted is set when a pod has got it, and Epoch is the ID of the last epoch in which one has.
	Mounted bool   `json:"mounted,omitempty"`
	Epoch   string `json:"epoch,omitempty"`
	HadData bool   `json:"hadData,omitempty"`
	// Restore is the ID of the operation that fills it. Swapping is set when its files start to appear.
	Restore  string `json:"restore,omitempty"`
	Swapping bool   `json:"swapping,omitempty"`
	Created  bool   `json:"created,omitempty"` // the restore has created the directory
}

// recordsMu serializes the changes of the kubelet and of jobs.
var recordsMu sync.Mutex

func (s Storage) staticRecords() string { return filepath.Join(s.records, "static") }

func (s Static) recordFile() string {
	return filepath.Join(s.storage.staticRecords(), keyOf(s.Path)+".json")
}

func (s Static) record() (r staticRecord) {
	_, _ = atomicfile.ReadJSON(s.recordFile(), &r) // a volume without one is treated with the most care
	return r
}

func (s Static) remember(change func(*staticRecord)) error {
	recordsMu.Lock()
	defer recordsMu.Unlock()
	before := s.record()
	r := before
	if change(&r); r == before {
		return nil
	}
	r.Path = s.Path
	if err := atomicfile.MkdirAll(s.storage.staticRecords(), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteJSON(s.recordFile(), r)
}

// HadData reports whether this node has seen data in the volume.
func (s Static) HadData() bool { return s.record().HadData }
