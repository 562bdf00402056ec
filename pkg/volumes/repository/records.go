package repository

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Dir is the directory of the records in the cluster state.
const Dir = "volumes/repositories"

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

// Same reports whether two locations have the same files.
func (l Location) Same(other Location) bool {
	sameStorage := l.InBucket() || l.Server == other.Server
	return sameStorage && path.Clean(l.Path) == path.Clean(other.Path)
}

// Backup is a copy of one volume.
type Backup struct {
	Set  string    `json:"snapshot"`
	ID   string    `json:"id"` // of the restic snapshot
	Time time.Time `json:"time"`
	// Stamp is the history of the volume when the data of the backup was fixed. It never changes.
	Stamp descent.Stamp `json:"stamp,omitempty"`
	// Shrunk is set if the backup lacks most of the data of an earlier backup that no other backup superseded.
	Shrunk bool `json:"shrunk,omitempty"`
	// Scheduled is set if no person has asked for the backup.
	Scheduled bool `json:"scheduled,omitempty"`
	// Original is the snapshot that a person has saved on another server, if Set is its second copy.
	Original string `json:"original,omitempty"`
	// Released is set if a person has accepted the loss of its data.
	Released bool `json:"released,omitempty"`
	Marks
	// Method is how the copy was kept consistent: idle, live, hooks, freeze, snapshot, or hooks with one of the last two.
	Method string `json:"method"`
	Bytes  int64  `json:"bytes"`            // the size of the files
	Used   int64  `json:"used"`             // the space that they took on the disk
	Sparse bool   `json:"sparse,omitempty"` // some files have holes
	// Base is the restic snapshot of the first pass, if only that has the inodes and ctimes of the volume.
	Base string `json:"base,omitempty"`
	Consistency
}

// Record is a restic repository with the backups of one volume.
type Record struct {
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
	// Fault is its kind. Change both with SetMissing, SetFound and SetDamage.
	Problem string `json:"problem,omitempty"`
	Fault   Fault  `json:"fault,omitempty"`
	Grant   *Grant `json:"grant,omitempty"`
	// Inventory describes the files when they were last known to be complete.
	Inventory string `json:"inventory,omitempty"`
	Checks    Checks `json:"checks,omitzero"`
	// Lost is set if it was on the disk of an earlier machine with the name of its server.
	Lost bool `json:"lost,omitempty"`
	// LongFreeze is when a backup of the volume, in any repository, was last allowed to freeze its pods for longer.
	LongFreeze time.Time `json:"longFreeze,omitzero"`
}

// Origin returns the first name of the volume, which stays the same when it is restored or gets another claim.
func (r Record) Origin() string { return r.Shape.FirstName(r.Volume) }

// HasBackups reports whether the repository has backups that users can see.
func (r Record) HasBackups() bool { return r.Move == "" && !r.Lost && len(r.Backups) > 0 }

// BackupIDs returns the IDs of the restic snapshots of the backups.
func (r Record) BackupIDs() (ids []string) {
	for _, b := range r.Backups {
		ids = append(ids, b.ID)
	}
	return ids
}

// Grant allows one machine to use a repository for one job.
type Grant struct {
	ID      string `json:"id"`
	Machine string `json:"machine"`
	Access  Access `json:"access"`
	// Pods are passed to the machine with the password, because commands may contain secrets.
	Pods []hook.Plan `json:"pods,omitempty"`
	// Problem is the last error of the storage. restic reports only its HTTP status.
	Problem string `json:"problem,omitempty"`
}

// Access is what a grant allows. Each value includes those before it.
type Access int

const (
	AccessRead Access = iota + 1
	AccessAppend
	AccessCreate // also write the configuration and the key
	AccessDelete
)

// Document returns the name of the record in the cluster state.
func (r Record) Document() string { return Dir + "/" + r.Name }

// Stored is a backup with its repository. BackupsOf sets its marks BeforeLoss and Diverged from the stamps.
type Stored struct {
	Backup
	Repository Record

	index    int // in the repository
	sequence int // see descent.Copy
	held     bool
}

// Records keeps the records of repositories in the cluster state.
type Records struct{ Documents *state.Store }

// List returns all records, by name.
func (s Records) List(ctx context.Context) (map[string]Record, error) {
	return state.List[Record](ctx, s.Documents, Dir)
}

// Path returns the URL or the directory of a repository.
func (r Record) Path() string {
	return strings.TrimSuffix(r.Location.Path, "/") + "/" + Folder + "/" + r.Name
}

// PasswordField is the field for which the password of a record is sealed.
const PasswordField = "password"

// ErrDeleted reports a record that no longer exists.
var ErrDeleted = errors.New("the backup was deleted")

// IgnoreDeleted returns nil for ErrDeleted, and any other error as it is.
func IgnoreDeleted(err error) error {
	if errors.Is(err, ErrDeleted) {
		return nil
	}
	return err
}

// Get returns a record, which is zero if there is none.
func (s Records) Get(ctx context.Context, name string) (Record, error) {
	return state.Get[Record](ctx, s.Documents, Record{Name: name}.Document())
}

// Change changes the record of a repository that exists.
func (s Records) Change(ctx context.Context, r Record, change func(*Record)) error {
	return state.Update(ctx, s.Documents, r.Document(), func(now *Record) error {
		if now.Name == "" {
			return ErrDeleted
		}
		change(now)
		return nil
	})
}

// ChangeBackup changes the record of a backup, if that still exists.
func (s Records) ChangeBackup(ctx context.Context, b Stored, change func(*Backup)) error {
	err := s.Change(ctx, b.Repository, func(now *Record) {
		for i := range now.Backups {
			if now.Backups[i].ID == b.ID {
				change(&now.Backups[i])
			}
		}
	})
	return IgnoreDeleted(err)
}

// InSet returns the backup that belongs to a set.
func (r Record) InSet(name string) (Backup, bool) {
	i := slices.IndexFunc(r.Backups, func(b Backup) bool { return b.Set == name })
	if i < 0 {
		return Backup{}, false
	}
	return r.Backups[i], true
}
