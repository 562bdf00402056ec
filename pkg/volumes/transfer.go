package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// step is a step of a restore or move. Each is safe to repeat.
type step string

const (
	stepInspect step = "inspect" // the nodes respond
	stepStage   step = "stage"   // the data is copied while the pods run
	stepStop    step = "stop"    // the old directory is held, and its containers have ended
	stepCopy    step = "copy"    // the second pass of a move
	stepSwap    step = "swap"
	stepBind    step = "bind" // the PersistentVolume leads to the new directory; there is no way back
	stepStart   step = "start"
	stepClean   step = "clean" // the old data goes to the trash
	stepUndo    step = "undo"  // after an error, all is as before
	stepDone    step = "done"
)

var steps = []step{stepInspect, stepStage, stepStop, stepCopy, stepSwap, stepBind, stepStart, stepClean, stepDone}

// transfer puts data into the directory of a claim on a node: that of a backup, that of an entry in the
// node's trash, or that of the claim's directory on another node.
type transfer struct {
	Claim     string          `json:"claim"`
	Volume    string          `json:"volume"`
	Directory string          `json:"directory"`
	Shape     volumedir.Shape `json:"shape"`
	// Source has the directory at SourcePath now. It is empty if the claim has no volume yet.
	Source     string `json:"source,omitempty"`
	SourcePath string `json:"sourcePath,omitempty"`
	Target     string `json:"target"`
	// Lost is set if the source has left the cluster, or is about to be removed.
	Lost bool `json:"lost,omitempty"`

	// Repository and Backup are what a restore copies.
	Repository string `json:"repository,omitempty"`
	Backup     Backup `json:"backup,omitzero"`
	// Entry is the ID of what an undelete takes out of the trash of the target.
	Entry string `json:"entry,omitempty"`
	// Recovery is set after the restore of a snapshot. No user waits, so it tries until it succeeds.
	Recovery bool `json:"recovery,omitempty"`
	// IfMissing keeps a directory that the target has.
	IfMissing bool `json:"ifMissing,omitempty"`
	// Expires is when the order to replace a directory ends, or zero. Afterwards IfMissing applies.
	Expires time.Time `json:"expires,omitzero"`

	Step  step      `json:"step"`
	Path  string    `json:"path,omitempty"` // of the directory on the target
	Kept  bool      `json:"kept,omitempty"` // because of IfMissing
	Since time.Time `json:"since,omitzero"` // the start of the first pass, by the clock of the source
	// Pods are the deleted pods that no controller creates again.
	Pods []corev1.Pod `json:"pods,omitempty"`
	// Saved is the PersistentVolume, while it is re-created.
	Saved *corev1.PersistentVolume `json:"saved,omitempty"`
	// Failed is the step after which the transfer is undone, and Cause is why.
	Failed step   `json:"failed,omitempty"`
	Cause  string `json:"cause,omitempty"`
	// Note is what the user must know after a success.
	Note string `json:"note,omitempty"`
}

// reversible reports whether the transfer can be undone.
func (t transfer) reversible() bool {
	return t.Step != stepUndo && slices.Index(steps, t.Step) < slices.Index(steps, stepBind)
}

// keepsExisting reports whether a directory that the target has must stay.
func (t transfer) keepsExisting(now time.Time) bool {
	expired := !t.Expires.IsZero() && now.After(t.Expires)
	return t.IfMissing || expired
}

// next returns the step after the current one.
func (t transfer) next() step {
	switch {
	case t.Step == stepUndo:
		return stepDone
	case t.Kept && t.reversible():
		return stepBind
	}
	return steps[slices.Index(steps, t.Step)+1]
}

// errNoClaim reports a claim that was deleted or bound to another volume during a transfer.
var errNoClaim = errors.New("the claim was deleted, or bound to another volume meanwhile")

// givesUp reports whether an error of the current step ends the transfer.
func (t transfer) givesUp(err error, attempt int) bool {
	switch {
	case !t.reversible():
		return errors.Is(err, errNoClaim)
	case t.Recovery:
		return errors.Is(err, errCanceled) || errors.Is(err, errRestored) || errors.Is(err, errGone) || errors.Is(err, errForeign) || errors.Is(err, errDeleted)
	}
	return isFailure(err) || attempt >= maxAttempts
}

// maxPause is the longest time between attempts, as a multiple of the shortest.
const maxPause = 15

// transfer takes the steps of a restore or move that are left.
func (c *controller) transfer(ctx, wanted context.Context, op *operation) error {
	for attempt := 1; op.Transfer.Step != stepDone; attempt++ {
		t := mover{c, op, *op.Transfer}
		life := ctx
		if t.reversible() {
			life = wanted
		}
		err := context.Cause(life)
		if err == nil {
			err = t.take(life)
		}
		if err != nil && life.Err() != nil {
			err = context.Cause(life)
		}
		switch {
		case ctx.Err() != nil, errors.Is(err, errReplaced):
			return errors.Join(ctx.Err(), err)
		case err == nil:
			t.Step = t.next()
		case t.givesUp(err, attempt):
			t.Step, t.Failed, t.Cause = stepUndo, t.Step, err.Error()
		default:
			c.show(ctx, op, "waiting: %v", err)
			poll.Pause(life, time.Duration(min(attempt, maxPause))*c.Jobs.Pause)
			continue
		}
		if t.Step == stepDone {
			t.Pods, t.Saved = nil, nil
		}
		if err := t.save(ctx); err != nil {
			return err
		}
		attempt = 0
	}
	return c.announce(ctx, *op)
}

// announce reports the result of a transfer in the log and as an event, and returns its error.
func (c *controller) announce(ctx context.Context, op operation) error {
	t := op.Transfer
	entry := log.G(ctx).WithField("name", t.Claim).WithField("node", t.Target)
	switch {
	case t.Cause != "" && op.Kind == kindMove:
		c.event(ctx, t.Claim, true, "VolumeMoveFailed", t.Cause)
		return errors.New(t.Cause)
	case t.Cause != "" && op.Kind == kindUndelete:
		c.event(ctx, t.Claim, true, "VolumeUndeleteFailed", t.Cause)
		return errors.New(t.Cause)
	case t.Cause != "":
		c.event(ctx, t.Claim, true, "VolumeRestoreFailed", t.Cause)
		return errors.New(t.Cause)
	case op.Kind == kindMove:
		entry.Info("moved volume")
		c.event(ctx, t.Claim, false, "VolumeMoved", fmt.Sprintf("moved from node %s to node %s", t.Source, t.Target))
	case op.Kind == kindUndelete:
		entry.Info("undeleted volume")
		c.event(ctx, t.Claim, false, "VolumeUndeleted", fmt.Sprintf("brought %s back from the trash of node %s", t.Entry, t.Target))
	case t.Kept && !t.IfMissing:
		entry.Warn("did not roll back volume, because the restore of the cluster is too long ago")
		c.event(ctx, t.Claim, true, "VolumeRollbackExpired", "kept the data, because the restore of the cluster is too long ago: kelp volume restore replaces it")
	case !t.Kept:
		entry.Info("restored volume")
		c.event(ctx, t.Claim, false, "VolumeRestored", fmt.Sprintf("restored from snapshot %s on node %s", t.Backup.Set, t.Target))
	}
	return nil
}

// addNote adds to the note, unless a step that is repeated has done so.
func (t *transfer) addNote(note string) {
	if !strings.Contains(t.Note, note) {
		t.Note = strings.TrimPrefix(t.Note+"; "+note, "; ")
	}
}
