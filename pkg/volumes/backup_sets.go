package volumes

import (
	"context"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// The records that requests and their results contain.
type (
	Location      = repository.Location
	Backup        = repository.Backup
	BackupRequest = operation.BackupRequest
	Verified      = operation.Verified
	Deleted       = job.Deleted
)

// SetsDir is the directory of the sets in the cluster state.
const SetsDir = "volumes/sets"

// Set is the backups of volumes that belong to one snapshot.
type Set struct {
	Name     string   `json:"name"`
	Location Location `json:"location"`
	// Found is set if it comes from the catalogs of repositories. Its snapshot may never have arrived.
	Found bool `json:"found,omitempty"`
	// Standalone is set if it does not expire with a snapshot file, as those of kelp volume backup.
	Standalone bool      `json:"standalone,omitempty"`
	Started    time.Time `json:"started"`
	Finished   time.Time `json:"finished,omitzero"` // zero while volumes are being backed up
	Volumes    int       `json:"volumes"`           // how many it contains
	Bytes      int64     `json:"bytes"`             // the size of their files
	Lacking    []Lack    `json:"lacking,omitempty"`
	// NotConsistent lists the volumes that it contains although their freeze has failed.
	NotConsistent []Lack `json:"notConsistent,omitempty"`
}

// Add counts the backup of a volume.
func (s *Set) Add(v Volume, b Backup) {
	s.Volumes++
	s.Bytes += b.Bytes
	if b.FreezeFailed() {
		s.NotConsistent = append(s.NotConsistent, Lack{Claim: v.Name(), Node: v.Node(), Reason: b.NotConsistent, NoPod: b.FoundNoPod()})
	}
}

// Lack is a volume that is missing in a set.
type Lack struct {
	Claim  string `json:"claim"` // namespace/name
	Node   string `json:"node"`
	Reason string `json:"reason"`
	// NoRoom is set if the volume was not tried, because it does not fit into the directory.
	NoRoom bool `json:"noRoom,omitempty"`
	// NoPod is set if the backup is not consistent because it found no pod to freeze.
	NoPod bool `json:"noPod,omitempty"`
}

// InPlace reports whether the location of a set shows one of its repositories, or the set has none.
// Otherwise the location may be a disk that is not mounted, or another store with the same name. Then
// it says nothing about the set's snapshot, either.
func (c *Client) InPlace(ctx context.Context, stores *repository.Stores, set Set) (bool, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return false, err
	}
	empty := true
	for _, r := range all {
		if _, found := r.InSet(set.Name); !found {
			continue
		}
		empty = false
		found, err := stores.Has(ctx, set.Location, r.Name)
		if found || err != nil {
			return found, err
		}
	}
	return empty, nil
}

// SoFar returns what a set of all volumes has while its backup still runs. It lacks the other volumes
// for the given reason.
func (c *Cluster) SoFar(ctx context.Context, name, reason string) (Set, error) {
	repositories, err := c.Repositories.List(ctx)
	if err != nil {
		return Set{}, err
	}
	all, err := c.Volumes(ctx)
	if err != nil {
		return Set{}, err
	}
	done := map[string]Backup{}
	for _, r := range repositories {
		if b, found := r.InSet(name); found {
			done[r.Volume] = b
		}
	}
	set := Set{Name: name}
	for _, v := range all {
		b, found := done[v.PV.Name]
		switch {
		case found:
			set.Add(v, b)
		case v.Wanted():
			set.Lacking = append(set.Lacking, Lack{Claim: v.Name(), Node: v.Node(), Reason: reason})
		}
	}
	return set, nil
}

// DirectoryOf returns the snapshot directory of a server as a Location. It is never the directory of the cluster,
// which belongs to no server, like a bucket.
func DirectoryOf(cfg config.Config) (Location, error) {
	dir, err := filepath.Abs(cfg.OwnSnapshotDir())
	return Location{Server: cfg.Node.Name, Path: dir}, err
}
