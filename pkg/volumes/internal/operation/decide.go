package operation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Action is what the leader does next for a transfer.
type Action int

// The actions. Save and Retry end an attempt at a step.
const (
	Save Action = iota + 1 // store the transfer, which is at another step
	Retry
	InspectTarget
	CheckSource
	ChooseCopy
	RestoreBackup
	TakeFromTrash
	ReceiveFiles
	CopyWhilePodsRun
	StopPods
	CopyAndCompare
	CloneToSubvolume
	Swap
	Bind
	StartPods
	CleanTarget
	CleanTargetAndSource
	UndoWithSwap
	UndoWithoutSwap
)

// View is a stored operation with a transfer, and what the leader has just observed.
type View struct {
	Kind Kind
	Transfer
	// Restored is set if the operation comes from a snapshot, and may have gone on after that was saved.
	Restored bool
	Now      time.Time
	Attempt  int // at this step, from 1
	// Dead is that of the operation.
	Dead []string

	// Last is the previous action of this attempt, or 0. Report and Err are its results.
	Last   Action
	Report job.Report
	Err    error
}

// Decision is the next action, and the transfer for it.
type Decision struct {
	Action   Action
	Transfer Transfer
	Refusal  error // why the step is tried again, or the transfer is undone
}

// Decide returns what to do next for a restore, move, undelete or import.
func Decide(v View) Decision {
	if v.Err != nil {
		return v.refuse(v.Err)
	}
	if err := v.checkDead(); err != nil {
		return v.refuse(err)
	}
	if err := v.readReport(); err != nil {
		return v.refuse(err)
	}
	stepIsDone := v.Last != 0 && v.Last != InspectTarget && v.Last != ChooseCopy
	switch {
	case v.Step == StepJoin:
		return v.advance(StepInspect)
	case v.Kept && v.Reversible():
		return v.advance(StepBind)
	case v.Last == ChooseCopy && v.Step == StepInspect: // the choice has another source
		return v.advance(StepInspect)
	case v.Last == InspectTarget && v.Step == StepStage && v.Recovery && v.Entry == "":
		return Decision{Action: ChooseCopy, Transfer: v.Transfer}
	case stepIsDone && v.Step == StepUndo:
		return v.advance(StepDone)
	case stepIsDone, v.skipsStep():
		return v.advance(Steps[slices.Index(Steps, v.Step)+1])
	case v.Last == 0 && v.needsInspection():
		return Decision{Action: InspectTarget, Transfer: v.Transfer}
	case v.actionOfStep() == 0:
		return v.refuse(job.Failf("the version of kelp on the leader has no step %q", v.Step))
	}
	return Decision{Action: v.actionOfStep(), Transfer: v.Transfer}
}

// checkDead returns a failure if the transfer cannot reach its swap without a dead node. The swap itself needs
// only the target, and a former leader may have made it already.
func (v *View) checkDead() error {
	for _, node := range v.Dead {
		isNeeded := node == v.Target || v.Step != StepSwap
		if isNeeded && v.Reversible() {
			return job.Failf("node %s is down", node)
		}
	}
	return nil
}

// skipsStep reports whether the kind of transfer has nothing to do at its step.
func (v *View) skipsStep() bool {
	if v.Kind == Convert {
		return v.Step == StepStage
	}
	return v.Step == StepCopy && v.Kind != Move
}

// needsInspection reports whether the step depends on the directory on the target. An earlier step may
// have seen that days ago. At the swap, the node itself checks.
func (v *View) needsInspection() bool {
	stagesBackup := v.Step == StepStage && v.Kind == Restore
	maySparePods := v.Step == StepStop && v.KeepsExisting(v.Now)
	return v.Step == StepInspect || stagesBackup || maySparePods
}

// readReport sets the path on the target, and whether a directory there is kept.
func (v *View) readReport() error {
	found, inspected := v.Report.Volume, v.Last == InspectTarget
	if inspected {
		if !volumedir.IsPathOf(found.Path, v.Directory) {
			return job.Failf("node %s returned the invalid path %q", v.Target, found.Path)
		}
		if reported := (job.Target{Directory: v.Directory, Path: found.Path}); reported.In() != v.To().NodePath {
			return job.Failf("the version of kelp on node %s has only the default directory: upgrade it", v.Target)
		}
		v.Path = found.Path
	}
	mustKeep := inspected && v.KeepsExisting(v.Now)
	if inspected && !mustKeep && volumedir.IsStaticName(v.Directory) {
		return v.checkStatic(found)
	}
	swapRefused := v.Last == Swap && v.Report.Kept
	switch {
	case !mustKeep && !swapRefused:
	case v.Report.LeftBehind != "" && v.InPlace():
		return job.Failf("%w: %s", errLeftBehind, job.Reason(v.Report.LeftBehind))
	case found.State == volumedir.Replaced:
		return job.Failf("%s: mount its disk, or %w", job.Reason(found.Problem()), errForeign)
	case found.State == volumedir.Present:
		v.Kept = true
	case v.Kind == Rebind, v.Optional:
		return job.Failf("%s", job.Reason(found.Problem()))
	case swapRefused:
		return fmt.Errorf("the directory on node %s has changed during the swap", v.Target)
	}
	return nil
}

// checkStatic returns a failure unless the transfer fills an empty static volume from a backup.
func (v *View) checkStatic(found volumedir.Volume) error {
	switch {
	case v.Kind != Restore:
		return job.Failf("kelp does not %s static volumes: use kelp volume restore", v.Kind)
	case found.State == volumedir.Present && v.Source != v.Target: // a manifest can have set the old node again
		return job.Failf("directory %s on node %s is not empty; if that is the data, run kelp kubectl annotate pv %s --overwrite %s=%[2]s; otherwise: %[5]w",
			v.Path, v.Target, v.Volume, volumedir.StaticAnnotation, volumedir.ErrHasData)
	case found.State == volumedir.Present:
		return job.Failf("directory %s on node %s is not empty, and %w", v.Path, v.Target, volumedir.ErrHasData)
	}
	return nil
}

var (
	stageActions = map[Kind]Action{Restore: RestoreBackup, Undelete: TakeFromTrash, Import: ReceiveFiles, Move: CopyWhilePodsRun}
	stepActions  = map[Step]Action{
		StepInspect: CheckSource, StepStop: StopPods, StepCopy: CopyAndCompare, StepSwap: Swap,
		StepBind: Bind, StepStart: StartPods, StepClean: CleanTarget, StepUndo: UndoWithSwap,
	}
)

// actionOfStep returns the action that completes the step, or 0 if this version lacks the step.
func (v *View) actionOfStep() Action {
	// After a restore of the cluster, the old copy may be the only one.
	sourceIsObsolete := !v.InPlace() && !v.Kept && !v.Restored
	switch {
	case v.Step == StepStage && v.Entry != "":
		return TakeFromTrash
	case v.Step == StepStage:
		return stageActions[v.Kind]
	case v.Step == StepCopy && v.Kind == Convert:
		return CloneToSubvolume
	case v.Step == StepClean && sourceIsObsolete:
		return CleanTargetAndSource
	case v.Step == StepUndo && v.Restored: // pods may have used the new directory
		return UndoWithoutSwap
	}
	return stepActions[v.Step]
}

func (v *View) advance(to Step) Decision {
	v.Step = to
	if caveat := v.Backup.Caveat(); to == StepBind && caveat != "" && !v.Kept {
		v.AddNote("the backup is " + caveat)
	}
	choseOtherData := v.Backup.ID != "" || v.Entry != ""
	if v.Kept && choseOtherData { // the notes are about a choice that has not taken effect
		v.PassedOver = nil
	}
	if to == StepDone {
		v.Pods, v.Saved = nil, nil
	}
	return Decision{Action: Save, Transfer: v.Transfer}
}

func (v *View) refuse(err error) Decision {
	if !v.givesUp(err) {
		return Decision{Action: Retry, Transfer: v.Transfer, Refusal: err}
	}
	v.Step, v.Failed, v.Cause = StepUndo, v.Step, err.Error()
	return Decision{Action: Save, Transfer: v.Transfer, Refusal: err}
}

// givesUp reports whether an error of the current step ends the transfer.
func (v *View) givesUp(err error) bool {
	switch {
	case !v.Reversible():
		return errors.Is(err, ErrNoClaim)
	case len(v.Dead) > 0:
		return true
	case v.Recovery && !v.Optional:
		final := []error{ErrCanceled, ErrRestored, job.ErrGone, errForeign, errLeftBehind, volumedir.ErrHasData, repository.ErrDeleted, copies.ErrNoCopy}
		return slices.ContainsFunc(final, func(target error) bool { return errors.Is(err, target) })
	}
	return job.IsFailure(err) || v.Attempt >= MaxAttempts
}
