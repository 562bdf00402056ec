package identity

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Record is what a machine remembers about its data.
type Record struct {
	Cluster string `json:"cluster"` // the CA hash, as in tokens
	DataDir string `json:"dataDir"`
	Marker  string `json:"marker"` // the ID in the data directory
	// Mounts are the mount points on the paths to the data.
	Mounts []string `json:"mounts,omitempty"`
	// Restore is the value of --restore at the last start. A flag that stays set is no new request.
	Restore string `json:"restore,omitempty"`
	// Known is what a server knew last. Its data directory can be replaced by an old copy.
	Known fencing.Known `json:"known,omitzero"`
}

// marker is the file in the data directory.
type marker struct {
	ID string `json:"id"`
	// Previous is the ID in the Record until that is written, too.
	Previous string `json:"previous,omitempty"`
}

// writing serializes changes of the record: several components make them.
var writing sync.Mutex

// Read returns the record of this machine. It is zero if kelp was never ready here, or only in a
// version without records.
func Read(paths config.Paths) (r Record, err error) {
	if _, err := atomicfile.ReadJSON(paths.Identity, &r); err != nil {
		return Record{}, fmt.Errorf("%w; if the cluster's data is in %s, remove the file", err, paths.DataDir)
	}
	return r, nil
}

// Remember records that the data directory has the data of this machine. Restore is the value of
// --restore.
func Remember(paths config.Paths, restore string, known fencing.Known) error {
	writing.Lock()
	defer writing.Unlock()
	before, err := Read(paths)
	if err != nil {
		return err
	}
	r := Record{DataDir: filepath.Clean(paths.DataDir), Mounts: mountsOf(paths), Restore: restore, Known: known}
	if r.Cluster, err = pki.ClusterHash(paths); err != nil {
		return err
	}
	m := readMarker(paths)
	unchanged := m.ID == before.Marker && r.DataDir == before.DataDir && slices.Equal(r.Mounts, before.Mounts)
	interrupted := m.Previous != "" && m.Previous == before.Marker
	if !unchanged && !interrupted {
		m = marker{ID: rand.Text(), Previous: before.Marker}
	}
	r.Marker = m.ID
	if err := errors.Join(atomicfile.WriteJSON(paths.IdentityMarker, m), atomicfile.MkdirAll(filepath.Dir(paths.Identity), 0o755)); err != nil {
		return err
	}
	return atomicfile.WriteJSON(paths.Identity, r)
}

// readMarker returns the zero marker if the file is missing or damaged. The CAs then identify the data.
func readMarker(paths config.Paths) marker {
	var m marker
	if _, err := atomicfile.ReadJSON(paths.IdentityMarker, &m); err != nil {
		return marker{}
	}
	return m
}

// UpdateKnown changes what the record says about the cluster, if there is one for this data directory.
func UpdateKnown(paths config.Paths, known fencing.Known) error {
	writing.Lock()
	defer writing.Unlock()
	r, err := Read(paths)
	if err != nil || r.DataDir != filepath.Clean(paths.DataDir) {
		return err
	}
	r.Known = known
	return atomicfile.WriteJSON(paths.Identity, r)
}

// Forget removes the record, after the operator has replaced the data on purpose.
func Forget(paths config.Paths) error {
	writing.Lock()
	defer writing.Unlock()
	if !atomicfile.Exists(paths.Identity) { // its directory may be read-only
		return nil
	}
	return atomicfile.Remove(paths.Identity)
}
