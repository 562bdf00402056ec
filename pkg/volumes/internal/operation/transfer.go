package operation

import (
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/descent"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Step is a step of a restore or move. Each is safe to repeat.
type Step string

const (
	StepJoin    Step = "join"    // begins a transfer of a Batch, so that a leader without batches refuses it
	StepInspect Step = "inspect" // the nodes respond
	StepStage   Step = "stage"   // the data is copied while the pods run
	StepStop    Step = "stop"    // the old directory is held, and its containers have ended
	StepCopy    Step = "copy"    // the second pass of a move
	StepSwap    Step = "swap"
	StepBind    Step = "bind" // the PersistentVolume leads to the new directory; there is no way back
	StepStart   Step = "start"
	StepClean   Step = "clean" // the old data goes to the trash
	StepUndo    Step = "undo"  // after an error, all is as before
	StepDone    Step = "done"
)

// Steps are the steps of a transfer that succeeds, in their order.
var Steps = []Step{StepInspect, StepStage, StepStop, StepCopy, StepSwap, StepBind, StepStart, StepClean, StepDone}

// Transfer puts data into the directory of a claim on a node: that of a backup, that of an entry in the
// node's trash, that of an import, or that of the claim's directory on another node.
type Transfer struct {
	Claim     string          `json:"claim"`
	Volume    string          `json:"volume"`
	Directory string          `json:"directory"`
	Shape     volumedir.Shape `json:"shape"`
	// Source has the directory at SourcePath now. It is empty if the claim has no volume yet.
	Source     string `json:"source,omitempty"`
	SourcePath string `json:"sourcePath,omitempty"`
	Target     string `json:"target"`
	// TargetDir is the node path on the target, or volumedir.DefaultDir, if that is not the one in Shape.
	TargetDir string `json:"targetDir,omitempty"`
	// Lost is set if the source has left the cluster, or is about to be removed.
	Lost bool `json:"lost,omitempty"`

	// Repository and Backup are what a restore copies.
	Repository string            `json:"repository,omitempty"`
	Backup     repository.Backup `json:"backup,omitzero"`
	// Entry is the ID of what an undelete takes out of the trash of the target.
	Entry string `json:"entry,omitempty"`
	// EntrySubvolume is the UUID of its data, if that is a subvolume.
	EntrySubvolume string `json:"entrySubvolume,omitempty"`
	// Standby is set if the entry is a standby copy, and Failover if the leader has promoted it by itself.
	Standby  bool `json:"standby,omitempty"`
	Failover bool `json:"failover,omitempty"`
	// Origin is the volume in which that data began, and DataTime until when it has all writes.
	Origin   string    `json:"origin,omitempty"`
	DataTime time.Time `json:"dataTime,omitzero"`
	// OriginCreated is when that volume was created, or zero if that is not known.
	OriginCreated time.Time `json:"originCreated,omitzero"`
	// PassedOver has a sentence for each copy that can have newer data.
	PassedOver []string `json:"passedOver,omitempty"`
	// Stamp is the history of the data that the transfer brings, and from StepBind on that of the new directory.
	// Released is the history of the data that a person lets go with it.
	Stamp    descent.Stamp `json:"stamp,omitempty"`
	Released descent.Stamp `json:"released,omitempty"`
	// Undated has the IDs of the entries that a cleanup of format 6 must keep, by node.
	Undated struct {
		Entries map[string][]string `json:"entries,omitempty"`
	} `json:"undated,omitzero"`
	// Then are the moves that follow a success, and Follows is set in such a move.
	Then    []NextMove `json:"then,omitempty"`
	Follows bool       `json:"follows,omitempty"`
	// Batch is set if the restore succeeds or is undone together with others.
	Batch *Batch `json:"batch,omitempty"`
	// Split is set if another restore of the batch has failed after the last swap. The volume stays pinned.
	Split bool `json:"split,omitempty"`
	// Recovery is set after the restore of a snapshot. No user waits, so it tries until it succeeds.
	Recovery bool `json:"recovery,omitempty"`
	// Optional makes a recovery give up like a command, because pods use another directory meanwhile.
	Optional bool `json:"optional,omitempty"`
	// BackupsOnly keeps a recovery from taking a newer copy that is no backup.
	BackupsOnly bool `json:"backupsOnly,omitempty"`
	// IfMissing keeps a directory that the target has.
	IfMissing bool `json:"ifMissing,omitempty"`
	// IfEmpty makes an import fail if the volume has files or is in use.
	IfEmpty bool `json:"ifEmpty,omitempty"`
	// Expires is when the order to replace a directory ends, or zero. Afterwards IfMissing applies.
	Expires time.Time `json:"expires,omitzero"`

	Step  Step      `json:"step"`
	Path  string    `json:"path,omitempty"` // of the directory on the target
	Kept  bool      `json:"kept,omitempty"` // because of IfMissing
	Since time.Time `json:"since,omitzero"` // the start of the first pass, by the clock of the source
	// Pair is the ID of the pair whose standby copy a move uses in place of restic, or "".
	Pair string `json:"pair,omitempty"`
	// Stopped is when the pods had stopped, by the clock of the leader.
	Stopped time.Time `json:"stopped,omitzero"`
	// WasFailing is set if a pod with the claim did not work when the transfer stopped it.
	WasFailing bool `json:"wasFailing,omitempty"`
	// Pods are the deleted pods that no controller creates again.
	Pods []corev1.Pod `json:"pods,omitempty"`
	// Saved is the PersistentVolume, while it is re-created.
	Saved *corev1.PersistentVolume `json:"saved,omitempty"`
	// Failed is the step after which the transfer is undone, and Cause is why.
	Failed Step   `json:"failed,omitempty"`
	Cause  string `json:"cause,omitempty"`
	// Note is what the user must know after a success.
	Note string `json:"note,omitempty"`
}

// Reversible reports whether the transfer can be undone.
func (t Transfer) Reversible() bool {
	return t.Step != StepUndo && slices.Index(Steps, t.Step) < slices.Index(Steps, StepBind)
}

// KeepsExisting reports whether a directory that the target has must stay.
func (t Transfer) KeepsExisting(now time.Time) bool {
	expired := !t.Expires.IsZero() && now.After(t.Expires)
	return t.IfMissing || expired
}

// ErrNoClaim reports a claim that was deleted or bound to another volume during a transfer.
var ErrNoClaim = errors.New("the claim was deleted, or bound to another volume meanwhile")

// AddNote adds to the note, unless a step that is repeated has done so.
func (t *Transfer) AddNote(note string) {
	if !strings.Contains(t.Note, note) {
		t.Note = strings.TrimPrefix(t.Note+"; "+note, "; ")
	}
}

// Take makes the transfer bring the copy of a choice. A backup can go to any node, so that leaves the
// target as it is.
func (t *Transfer) Take(choice copies.Choice) {
	c := choice.Taken
	t.Origin = c.Origin
	t.OriginCreated, _ = c.Entry.Shape.Created()
	if c.Kind == copies.Backup {
		t.OriginCreated, _ = c.Backup.Repository.Shape.Created()
	}
	t.DataTime = c.Time
	t.PassedOver = choice.Notes()
	t.Stamp = c.Stamp()
	t.Released = choice.Released
	t.Entry = c.Entry.ID
	t.EntrySubvolume = job.Reason(c.Entry.Subvolume) // a node has reported it
	t.Standby = c.Kind == copies.Standby
	t.Repository = c.Backup.Repository.Name
	t.Backup = c.Backup.Backup
	if c.Kind != copies.Backup {
		t.Target = c.Node
		t.SetNodePath(c.NodePath())
	}
	if c.Kind == copies.Directory {
		t.IfMissing = true
	}
}

// Notes returns all that the user must know after a success, or "".
func (t Transfer) Notes() string {
	notes := slices.Clone(t.PassedOver)
	if t.Note != "" {
		notes = append(notes, t.Note)
	}
	return strings.Join(notes, "; ")
}

// NewClaim returns a claim for the volume of the transfer.
func (t Transfer) NewClaim() *corev1.PersistentVolumeClaim {
	namespace, name, _ := strings.Cut(t.Claim, "/")
	return &corev1.PersistentVolumeClaim{
		ObjectMeta: t.Shape.OfClaim.Named(namespace, name),
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: t.Shape.AccessModes, StorageClassName: &t.Shape.Class, VolumeName: t.Volume,
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: *resource.NewQuantity(t.Shape.Bytes, resource.BinarySI)}},
		},
	}
}

// errForeign reports a directory that a recovery neither keeps nor replaces.
var errForeign = errors.New("kelp volume restore replaces it")

// errLeftBehind reports a volume whose newest data is in a former storage directory of its node.
var errLeftBehind = errors.New("the volume stays as it is")
