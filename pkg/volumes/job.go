package volumes

import (
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Paths for starting jobs with PUT, following them with GET and ending them with DELETE.
const (
	// ServerPath is the path on API servers. The name of a machine and the ID of a job follow.
	ServerPath = "/v1-kelp/volume-jobs/"
	// NodePath is the path on the machine. The ID of a job follows.
	NodePath = "/volume-jobs/"
	// jobQuery is the parameter with the job as JSON. Tunnels carry no request bodies.
	jobQuery = "job"
)

// jobKind is what a job does. Each kind is safe to repeat.
type jobKind string

// Jobs on the node of a volume.
const (
	jobMeasure jobKind = "measure" // returns the size of all volumes
	jobBackup  jobKind = "backup"
	jobInspect jobKind = "inspect" // returns the path and the state of a volume
	jobStage   jobKind = "stage"   // restores a backup beside a volume
	jobHold    jobKind = "hold"
	jobSwap    jobKind = "swap"
	jobUndo    jobKind = "undo"
	jobRelease jobKind = "release"
	jobClean   jobKind = "clean"  // removes what is left of stage and swap; replaced data goes to the trash
	jobRemove  jobKind = "remove" // moves a volume to the trash
	jobUsers   jobKind = "users"  // is jobInspect, and also returns what has the volume mounted
)

// Jobs for the trash of a node.
const (
	jobListTrash jobKind = "list-trash"
	jobUndelete  jobKind = "undelete" // stages the entry with the first of IDs
	jobPurge     jobKind = "purge"    // deletes the entries with IDs
)

// Jobs that compare the copy of a move with its source.
const (
	jobDigest   jobKind = "digest"   // describes the volume or its copy
	jobComplete jobKind = "complete" // allows the swap of a staged directory
)

// Jobs on the server of a repository.
const (
	jobList    jobKind = "list" // returns the IDs of the restic snapshots
	jobPrune   jobKind = "prune"
	jobCheck   jobKind = "check"
	jobDestroy jobKind = "destroy"
)

// job is a step that the leader asks a machine to take.
type job struct {
	Kind jobKind `json:"kind"`
	// Targets has one element, but several for a backup of volumes that pods use together.
	Targets []target `json:"targets,omitempty"`
	// Operation is the ID of the restore or move.
	Operation string `json:"operation,omitempty"`
	// Set is the name of the set of a backup.
	Set string `json:"set,omitempty"`
	// Backup is what to stage.
	Backup Backup `json:"backup,omitzero"`
	// Preliminary stages the first pass of a move, which the second one only updates.
	Preliminary bool `json:"preliminary,omitempty"`
	// Compare leaves the staged directory incomplete, because the leader compares it with its source.
	Compare bool `json:"compare,omitempty"`
	// Afresh makes a backup read all files, and a stage write all.
	Afresh bool `json:"afresh,omitempty"`
	// RawLink is a link in the volume of a move whose target is not UTF-8.
	RawLink string `json:"rawLink,omitempty"`
	// Digest is what a digest job reads.
	Digest *digestRequest `json:"digest,omitempty"`
	// Urgent is set while pods are stopped for the job.
	Urgent bool `json:"urgent,omitempty"`
	// Since is the start of the first pass, by the clock of the node, if this backup is the second.
	Since time.Time `json:"since,omitzero"`
	// Overrule stages a volume of this node even if the disk seems not to be mounted.
	Overrule bool `json:"overrule,omitempty"`
	// IDs are the restic snapshots that a prune keeps, or that a check expects, or entries of the trash.
	IDs []string `json:"ids,omitempty"`
	// IfMissing makes a swap keep a directory that exists.
	IfMissing bool `json:"ifMissing,omitempty"`
	// Origin describes the data that the job moves to the trash.
	Origin volumedir.Origin `json:"origin,omitzero"`
}

// target is a volume, a repository, or both.
type target struct {
	Directory  string   `json:"directory,omitempty"` // the name of the volume's directory
	Path       string   `json:"path,omitempty"`      // where the PersistentVolume expects it
	Repository string   `json:"repository,omitempty"`
	Location   Location `json:"location,omitzero"`
	Grant      string   `json:"grant,omitempty"`
	Create     bool     `json:"create,omitempty"` // the repository does not exist yet
}

// report is the state of a job. The leader trusts it only about the machine that sent it.
type report struct {
	Done  bool   `json:"done,omitempty"`
	Error string `json:"error,omitempty"`
	// Lost is set if the machine does not know the job, or ended it because kelp stops.
	Lost bool `json:"lost,omitempty"`
	// Damaged is set if a check has failed because of the repository itself.
	Damaged bool `json:"damaged,omitempty"`
	// Bytes of Total are copied.
	Bytes int64 `json:"bytes,omitempty"`
	Total int64 `json:"total,omitempty"`

	Digest *digest `json:"digest,omitempty"`
	// ChangedLink is a staged link whose target an old restic may have changed.
	ChangedLink string `json:"changedLink,omitempty"`
	// Purged are the claims whose data in the trash was deleted to make room.
	Purged []string `json:"purged,omitempty"`

	Started time.Time        `json:"started,omitzero"`
	Copies  []copied         `json:"copies,omitempty"` // of a backup, one for each target
	Volume  volumedir.Volume `json:"volume,omitzero"`
	IDs     []string         `json:"ids,omitempty"`
	Used    map[string]int64 `json:"used,omitempty"`   // bytes, by directory
	Restic  string           `json:"restic,omitempty"` // why the machine cannot run restic

	InUse string    `json:"inUse,omitempty"` // what has the volume mounted
	Kept  bool      `json:"kept,omitempty"`  // because of IfMissing
	Trash []Deleted `json:"trash,omitempty"`
}

// copied is the result of a backup for one target.
type copied struct {
	Backup    Backup `json:"backup,omitzero"`
	FirstPass string `json:"firstPass,omitempty"` // the ID of a snapshot to delete
	Created   bool   `json:"created,omitempty"`   // the job has created the repository
	Missing   bool   `json:"missing,omitempty"`   // the storage no longer has the repository
	RawLink   string `json:"rawLink,omitempty"`   // a link whose target is not UTF-8
	Error     string `json:"error,omitempty"`
}
