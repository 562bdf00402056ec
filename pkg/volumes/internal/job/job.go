package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Paths for starting jobs with PUT, following them with GET and ending them with DELETE.
const (
	// ServerPath is the path on API servers. The name of a machine and the ID of a job follow.
	ServerPath = "/v1-kelp/volume-jobs/"
	// NodePath is the path on the machine. The ID of a job follows.
	NodePath = "/volume-jobs/"
	// Query is the parameter with the job as JSON.
	Query = "job"
)

// Kind is what a job does. Each kind is safe to repeat.
type Kind string

// Jobs on the node of a volume.
const (
	Measure    Kind = "measure" // returns the size of all volumes
	FindHidden Kind = "hidden"  // returns the parts of all volumes that images hide
	Backup     Kind = "backup"
	Inspect    Kind = "inspect" // returns the path and the state of a volume
	Stage      Kind = "stage"   // restores a backup beside a volume
	Import     Kind = "import"  // writes the files of an Upload beside a volume
	Hold       Kind = "hold"
	Swap       Kind = "swap"
	Undo       Kind = "undo"
	Release    Kind = "release"
	Clean      Kind = "clean"  // removes what is left of stage and swap; replaced data goes to the trash
	Remove     Kind = "remove" // moves a volume to the trash
	Users      Kind = "users"  // is Inspect, and also returns what has the volume mounted, and what hides parts
)

// Jobs that find out whether a backup fits.
const (
	Estimate Kind = "estimate" // on the node of a volume: returns what its next backup adds to a repository
	Surplus  Kind = "surplus"  // on the server of a repository: returns what a prune frees that keeps IDs
)

// Jobs for the trash of a node.
const (
	ListTrash Kind = "list-trash"
	Undelete  Kind = "undelete" // stages the entry with the first of IDs
	Purge     Kind = "purge"    // deletes the entries with IDs
	Date      Kind = "date"     // returns the size and the last change of the directories whose TreeID is in IDs
	// KeepForgotten makes the entries with IDs stay with a warning.
	KeepForgotten Kind = "keep-forgotten"
	// KeepUndated does so for another cause. Only a stored cleanup of format 6 asks for it.
	KeepUndated Kind = "keep-undated"
)

// Jobs for standby copies. Only Convert has a target, so the others end no job that runs.
const (
	SurveyStandbys Kind = "survey-standbys"
	CreateStandby  Kind = "create-standby" // on the standby
	RetireStandby  Kind = "retire-standby" // on the standby: moves the copy to the trash
	AssignStandby  Kind = "assign-standby" // on the primary
	Convert        Kind = "convert"        // stages a subvolume with the files of the volume
	// MakeStandbyRoom deletes superseded entries of the trash until a copy of Room.Bytes fits.
	MakeStandbyRoom Kind = "make-standby-room"
)

// Jobs for a move to the standby.
const (
	SendToStandby Kind = "send-to-standby" // on the primary: returns the copy that has all writes
	StageStandby  Kind = "stage-standby"   // on the standby: stages a snapshot of that copy
)

// Jobs that compare the copy of a move with its source.
const (
	Digest   Kind = "digest"   // describes the volume or its copy
	Complete Kind = "complete" // allows the swap of a staged directory
)

// Jobs on the server of a repository.
const (
	List    Kind = "list" // returns the IDs of the restic snapshots
	Prune   Kind = "prune"
	Check   Kind = "check"
	Destroy Kind = "destroy"
)

// Job is a step that the leader asks a machine to take.
type Job struct {
	Kind Kind `json:"kind"`
	// Targets has one element, but several for a backup of volumes that pods use together.
	Targets []Target `json:"targets,omitempty"`
	// Operation is the ID of the restore or move.
	Operation string `json:"operation,omitempty"`
	// Set is the name of the set of a backup.
	Set string `json:"set,omitempty"`
	// Backup is what to stage.
	Backup repository.Backup `json:"backup,omitzero"`
	// Preliminary stages the first pass of a move, which the second one only updates.
	Preliminary bool `json:"preliminary,omitempty"`
	// Compare leaves the staged directory incomplete, because the leader compares it with its source.
	Compare bool `json:"compare,omitempty"`
	// Afresh makes a backup read all files, and a stage write all.
	Afresh bool `json:"afresh,omitempty"`
	// Digest is what a digest job reads.
	Digest *DigestRequest `json:"digest,omitempty"`
	// Read is the data that a check reads. Without it, that is a sample.
	Read   *repository.Part `json:"read,omitempty"`
	Survey *Survey          `json:"survey,omitempty"`
	// Urgent is set while pods are stopped for the job.
	Urgent bool `json:"urgent,omitempty"`
	// Since is the start of the first pass, by the clock of the node, if this backup is the second.
	Since time.Time `json:"since,omitzero"`
	// Stamp is what a release records as the history of the volume, unless it is empty.
	Stamp descent.Stamp `json:"stamp,omitempty"`
	// Overrule stages a volume of this node even if the disk seems not to be mounted.
	Overrule bool `json:"overrule,omitempty"`
	// IDs are the restic snapshots that a prune keeps, or that a check expects, or entries of the trash.
	IDs []string `json:"ids,omitempty"`
	// Unattended is set for the stage of a recovery, which no user has asked for.
	Unattended bool `json:"unattended,omitempty"`
	// Static are the paths of the static volumes to measure.
	Static []string `json:"static,omitempty"`
	// Spare are restic snapshots that a prune keeps if they exist.
	Spare []string `json:"spare,omitempty"`
	// IfMissing makes a swap keep a directory that exists.
	IfMissing bool `json:"ifMissing,omitempty"`
	// IfEmpty makes an import and its swap fail if the volume has files or is in use.
	IfEmpty bool `json:"ifEmpty,omitempty"`
	// Pin makes a swap pin the volume, and KeepPin makes a release leave a pin.
	Pin     bool `json:"pin,omitempty"`
	KeepPin bool `json:"keepPin,omitempty"`
	// Origin describes the data that the job moves to the trash.
	Origin volumedir.Origin `json:"origin,omitzero"`
	// Room is what MakeStandbyRoom must free.
	Room Room `json:"room,omitzero"`
	// Claim limits a listing of the trash.
	Claim string `json:"claim,omitempty"`
	// Unmeasured makes a listing of the trash leave out the sizes.
	Unmeasured bool `json:"unmeasured,omitempty"`
	// Standby is the pair of a job for standby copies.
	Standby standby.Assignment `json:"standby,omitzero"`
	// Copy is the standby copy to stage.
	Copy volumedir.Mark `json:"copy,omitzero"`
	// Subvolume makes a staged directory a subvolume, if the node can do that.
	Subvolume bool `json:"subvolume,omitempty"`
}

// Target is a volume, a repository, or both.
type Target struct {
	Directory string `json:"directory,omitempty"` // the name of the volume's directory, or the path of a static one
	Path      string `json:"path,omitempty"`      // where the PersistentVolume expects it
	// NodePath has the volume, unless Path is set. It is "" for the default directory.
	NodePath   string              `json:"nodePath,omitempty"`
	Repository string              `json:"repository,omitempty"`
	Location   repository.Location `json:"location,omitzero"`
	Grant      string              `json:"grant,omitempty"`
	Create     bool                `json:"create,omitempty"` // the repository does not exist yet
	// History makes a backup record its stamp.
	History *History `json:"history,omitempty"`
}

// In returns the node path that has the volume, or "".
func (t Target) In() string {
	if volumedir.IsStaticName(t.Directory) {
		return ""
	}
	return cmp.Or(volumedir.NodePathOf(t.Path), t.NodePath)
}

// History is what the leader knows about the earlier backups of a volume.
type History struct {
	// Last is the position of the last backup in the repository. After is the highest number of any backup.
	Last  descent.Position `json:"last,omitzero"`
	After int64            `json:"after,omitempty"`
	// Inherited is the stamp of a directory that has no history of its own.
	Inherited descent.Stamp `json:"inherited,omitempty"`
}

// Report is the state of a job. The leader trusts it only about the machine that sent it.
type Report struct {
	Done  bool   `json:"done,omitempty"`
	Error string `json:"error,omitempty"`
	// Lost is set if the machine does not know the job, or ended it because kelp stops.
	Lost bool `json:"lost,omitempty"`
	// Damaged is set if a check has failed because of the repository itself, and Missing also if that is not in its
	// storage.
	Damaged bool `json:"damaged,omitempty"`
	Missing bool `json:"missing,omitempty"`
	// Read is that of the job.
	Read     *repository.Part `json:"read,omitempty"`
	Surveyed Surveyed         `json:"surveyed,omitzero"`
	// Bytes of Total are copied.
	Bytes int64 `json:"bytes,omitempty"`
	Total int64 `json:"total,omitempty"`
	// Estimated is the result of an estimate or a surplus job, in bytes.
	Estimated int64 `json:"estimated,omitempty"`

	Digest *Sums `json:"digest,omitempty"`
	// ChangedLink is a staged link whose target an old restic may have changed.
	ChangedLink string `json:"changedLink,omitempty"`

	Started time.Time        `json:"started,omitzero"`
	Copies  []Copied         `json:"copies,omitempty"` // of a backup, one for each target
	Volume  volumedir.Volume `json:"volume,omitzero"`
	IDs     []string         `json:"ids,omitempty"`
	Used    map[string]int64 `json:"used,omitempty"` // bytes, by directory
	// Unwritable is set if the storage directory is read-only or full.
	Unwritable bool `json:"unwritable,omitempty"`
	// Unusable is why static volumes cannot be backed up, by path.
	Unusable map[string]string `json:"unusable,omitempty"`

	InUse string    `json:"inUse,omitempty"` // what has the volume mounted
	Kept  bool      `json:"kept,omitempty"`  // because of IfMissing
	Trash []Deleted `json:"trash,omitempty"`
	// StandbyCopies are listed with the trash, because an undelete can take them, too.
	StandbyCopies []Deleted      `json:"standbyCopies,omitempty"`
	Standbys      standby.Survey `json:"standbys,omitzero"`
	// Copy is the standby copy that the job has sent.
	Copy volumedir.Mark `json:"copy,omitzero"`
	// Stamp is the history of the volume, or of the entry that an undelete has staged. A listing of the trash has
	// the Stamps of all volumes, by the names of their PersistentVolumes.
	Stamp  descent.Stamp            `json:"stamp,omitempty"`
	Stamps map[string]descent.Stamp `json:"stamps,omitempty"`
	// Disk is that of the trash.
	Disk *Disk `json:"disk,omitempty"`
	// Trees is the result of a date job, by directory.
	Trees map[string]Tree `json:"trees,omitempty"`
	// Unmounted is set by an inspection if the disk of the volumes seems to be missing.
	Unmounted string `json:"unmounted,omitempty"`
	// LeftBehind is set by an inspection if the path of the target is outside the storage directory, and has
	// data that the volume in that directory lacks.
	LeftBehind string `json:"leftBehind,omitempty"`
	// Hidden has the parts of volumes that containers do not write to, by directory.
	Hidden map[string]volumedir.Hidden `json:"hidden,omitempty"`
}

// Copied is the result of a backup for one target.
type Copied struct {
	Backup    repository.Backup `json:"backup,omitzero"`
	FirstPass string            `json:"firstPass,omitempty"` // the ID of a snapshot to delete
	Created   bool              `json:"created,omitempty"`   // the job has created the repository
	Missing   bool              `json:"missing,omitempty"`   // the storage no longer has the repository
	Error     string            `json:"error,omitempty"`
}

// Sums describes a directory, independently of restic and of the file system. The key of a file is the
// hash of its path, and one byte of it selects a part. Nodes of different releases compare their digests,
// so another definition needs another kind of job.
type Sums [256]Part

// Part is a sum, so the order of the files does not matter, and no directory must be sorted.
type Part struct {
	Sum   [4]uint64 `json:"sum,omitzero"`
	Names int64     `json:"names,omitempty"`
	Path  string    `json:"path,omitempty"` // quoted, if the part has one name
}

// DigestRequest selects the files of a digest.
type DigestRequest struct {
	// Staged reads the staged directory instead of the volume.
	Staged bool `json:"staged,omitempty"`
	// Shallow takes the time of modification of each file in place of its content.
	Shallow bool `json:"shallow,omitempty"`
	// Prefix is the start of the keys. Their next byte selects the part.
	Prefix []byte `json:"prefix,omitempty"`
}

// Uses reports whether the job uses the directory or the repository of a target.
func (j Job) Uses(t Target) bool {
	return slices.ContainsFunc(j.Targets, func(own Target) bool {
		sameDirectory := t.Directory != "" && own.Directory == t.Directory && own.In() == t.In()
		sameRepository := t.Repository != "" && own.Repository == t.Repository
		return sameDirectory || sameRepository
	})
}
