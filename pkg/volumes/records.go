package volumes

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// setsDir is the directory of the sets in the cluster state.
const setsDir = "volumes/sets"

// repositoriesDir is the directory of the records in the cluster state.
const repositoriesDir = "volumes/repositories"

// Folder is the directory of the repositories, next to the snapshot files.
const Folder = "volumes"

// Location is a place with snapshot files: a folder of a bucket, or a directory of a server.
type Location struct {
	// Server has the directory. For a bucket, it is a server that has its credentials.
	Server string `json:"server"`
	// Path is s3://BUCKET/FOLDER, or an absolute path.
	Path string `json:"path"`
}

// bucket returns the bucket and the folder, or false for a directory.
func (l Location) bucket() (name, folder string, ok bool) {
	rest, ok := strings.CutPrefix(l.Path, "s3://")
	name, folder, _ = strings.Cut(rest, "/")
	return name, strings.Trim(folder, "/"), ok
}

// InBucket reports whether the location is in an object store.
func (l Location) InBucket() bool {
	_, _, ok := l.bucket()
	return ok
}

// same reports whether two locations have the same files.
func (l Location) same(other Location) bool {
	return path.Clean(l.Path) == path.Clean(other.Path) && (l.InBucket() || l.Server == other.Server)
}

// Set is the backups of volumes that belong to one snapshot.
type Set struct {
	Name     string   `json:"name"`
	Location Location `json:"location"`
	// Standalone is set if kelp volume backup made it. It has no snapshot file.
	Standalone bool      `json:"standalone,omitempty"`
	Started    time.Time `json:"started"`
	Finished   time.Time `json:"finished,omitzero"` // zero while volumes are being backed up
	Volumes    int       `json:"volumes"`           // how many it contains
	Bytes      int64     `json:"bytes"`             // the size of their files
	Lacking    []Lack    `json:"lacking,omitempty"`
}

// Lack is a volume that is missing in a set.
type Lack struct {
	Claim  string `json:"claim"` // namespace/name
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// Backup is a copy of one volume.
type Backup struct {
	Set  string    `json:"snapshot"`
	ID   string    `json:"id"` // of the restic snapshot
	Time time.Time `json:"time"`
	// Method is how the copy was kept consistent: idle, live, hooks, freeze or hooks+freeze.
	Method string `json:"method"`
	Bytes  int64  `json:"bytes"`            // the size of the files
	Used   int64  `json:"used"`             // the space that they took on the disk
	Sparse bool   `json:"sparse,omitempty"` // some files have holes
}

// repository is a restic repository with the backups of one volume.
type repository struct {
	Name     string          `json:"name"`
	Volume   string          `json:"volume"` // name of the PersistentVolume
	Claim    string          `json:"claim"`  // namespace/name
	Shape    volumedir.Shape `json:"shape"`
	Location Location        `json:"location"`
	// Epoch is that of the cluster that created it. After a restore the original cluster may still
	// run and write to it, so other epochs only read.
	Epoch    string `json:"epoch"`
	Password []byte `json:"password"` // sealed
	// Created is set when restic has written its configuration and key.
	Created bool `json:"created,omitempty"`
	// Move is the ID of the move for which it exists, if any.
	Move    string   `json:"move,omitempty"`
	Backups []Backup `json:"backups,omitempty"` // the oldest first
	// Forgotten has the IDs of restic snapshots that are no longer needed, but not deleted yet.
	Forgotten []string `json:"forgotten,omitempty"`
	// Untidy is set while it may contain data that belongs to none of the backups.
	Untidy bool `json:"untidy,omitempty"`
	// Problem is set if it was found damaged or missing. Then new backups go to another repository.
	Problem string `json:"problem,omitempty"`
	Grant   *grant `json:"grant,omitempty"`
}

// grant allows one machine to use a repository for one job.
type grant struct {
	ID      string `json:"id"`
	Machine string `json:"machine"`
	Access  access `json:"access"`
	// Pods are passed to the machine with the password, because commands may contain secrets.
	Pods []podPlan `json:"pods,omitempty"`
	// Problem is the last error of the storage. restic reports only its HTTP status.
	Problem string `json:"problem,omitempty"`
}

// access is what a grant allows. Each value includes those before it.
type access int

const (
	accessRead access = iota + 1
	accessAppend
	accessCreate // also write the configuration and the key
	accessDelete
)

func (r repository) document() string { return repositoriesDir + "/" + r.Name }

// stored is a backup with its repository.
type stored struct {
	Backup
	repository repository
}

// backupsOf returns the backups in the repositories that match, the newest first.
func backupsOf(all map[string]repository, match func(repository) bool) []stored {
	var list []stored
	for _, r := range all {
		if r.Move == "" && match(r) {
			for _, b := range r.Backups {
				list = append(list, stored{b, r})
			}
		}
	}
	slices.SortFunc(list, func(a, b stored) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.ID, b.ID)) })
	return list
}

// repositoryRecords keeps the records of repositories in the cluster state.
type repositoryRecords struct{ Documents *state.Store }
