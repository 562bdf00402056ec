package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// maxPause is the longest time between attempts, as a multiple of the shortest.
const maxPause = 15

// transfer takes the steps of a restore, move, undelete or import that are left.
func (c *controller) transfer(ctx, wanted context.Context, op *operation.Operation, orders *orders) error {
	for attempt := 1; op.Transfer.Step != operation.StepDone; attempt++ {
		m := mover{c, op, *op.Transfer}
		life := ctx
		if m.Reversible() {
			life = wanted
		}
		life, end := orders.beginAttempt(life, op)
		d := m.runStep(life, attempt)
		if d.Action == operation.Retry && life.Err() == nil {
			c.show(ctx, op, "waiting: %v", d.Refusal)
			poll.Pause(life, time.Duration(min(attempt, maxPause))*c.Jobs.Pause)
		}
		end(nil)
		if ctx.Err() != nil || errors.Is(d.Refusal, operation.ErrReplaced) {
			return errors.Join(ctx.Err(), d.Refusal)
		}
		if d.Action == operation.Retry || errors.Is(context.Cause(life), errNewOrders) {
			continue
		}
		if m.Batch != nil && m.Step == operation.StepUndo && op.Transfer.Reversible() {
			if err := m.abortBatch(ctx); err != nil {
				return err
			}
		}
		if err := m.save(ctx); err != nil {
			return err
		}
		attempt = 0
	}
	return c.announce(ctx, *op)
}

// runStep makes one attempt at the current step, and returns the decision that ends it.
func (m *mover) runStep(ctx context.Context, attempt int) operation.Decision {
	v := operation.View{Kind: m.op.Kind, Restored: m.op.Epoch != m.c.epoch.ID, Attempt: attempt, Dead: m.op.Dead, Err: context.Cause(ctx)}
	for {
		v.Transfer, v.Now = m.Transfer, time.Now()
		d := operation.Decide(v)
		m.Transfer, v.Last = d.Transfer, d.Action
		if d.Action == operation.Save || d.Action == operation.Retry {
			return d
		}
		v.Report, v.Err = m.actInBatch(ctx, d.Action)
		if v.Err != nil && ctx.Err() != nil {
			v.Err = context.Cause(ctx)
		}
	}
}

// act does an action. One that is a single job on the target returns its report.
func (m *mover) act(ctx context.Context, action operation.Action) (_ job.Report, err error) {
	switch action {
	case operation.InspectTarget:
		return m.runJob(ctx, m.To(), job.Inspect)
	case operation.CheckSource:
		err = m.checkPodsMayStop(ctx)
	case operation.ChooseCopy:
		err = m.chooseCopy(ctx)
	case operation.RestoreBackup:
		err = m.restoreBackup(ctx)
	case operation.TakeFromTrash:
		err = m.takeFromTrash(ctx)
	case operation.ReceiveFiles:
		m.c.show(ctx, m.op, "importing files on node %s", m.Target)
		return m.runJob(ctx, m.To(), job.Import)
	case operation.CopyWhilePodsRun:
		err = m.firstPass(ctx)
	case operation.StopPods:
		err = m.stopPods(ctx)
	case operation.CopyAndCompare:
		err = m.lastPass(ctx)
	case operation.CloneToSubvolume:
		m.c.show(ctx, m.op, "cloning the files into a subvolume on node %s", m.Target)
		return m.runJob(ctx, m.To(), job.Convert)
	case operation.Swap: // the node checks all conditions once more
		m.c.show(ctx, m.op, "swapping the directory on node %s", m.Target)
		return m.runJob(ctx, m.To(), job.Swap)
	case operation.Bind:
		err = m.bind(ctx)
	case operation.StartPods:
		err = m.startPods(ctx)
	case operation.CleanTarget, operation.CleanTargetAndSource:
		err = m.clean(ctx, action)
	case operation.UndoWithSwap, operation.UndoWithoutSwap:
		err = m.undo(ctx, action)
	default:
		err = job.Failf("unknown action %d", action)
	}
	return job.Report{}, err
}

// announce reports the result of a transfer in the log and as an event, and returns its error.
func (c *controller) announce(ctx context.Context, op operation.Operation) error {
	t := op.Transfer
	entry := log.G(ctx).WithField("name", t.Claim).WithField("node", t.Target)
	switch {
	case t.Cause != "":
		reasons := map[operation.Kind]string{operation.Move: "VolumeMoveFailed", operation.Undelete: "VolumeUndeleteFailed", operation.Restore: "VolumeRestoreFailed", operation.Import: "VolumeImportFailed", operation.Rebind: "VolumeMoveFailed", operation.Convert: "VolumeConversionFailed"}
		c.event(ctx, t.Claim, true, reasons[op.Kind], t.Cause)
		return errors.New(t.Cause)
	case op.Kind == operation.Move:
		entry.Info("moved volume")
		c.event(ctx, t.Claim, false, "VolumeMoved", fmt.Sprintf("moved from %s to %s", t.From(), t.To()))
	case op.Kind == operation.Rebind:
		entry.WithField("path", t.Path).Info("bound volume to the new data directory")
		c.event(ctx, t.Claim, false, "VolumeMoved", fmt.Sprintf("moved from %s to %s with the data directory of node %s", t.SourcePath, t.Path, t.Target))
	case op.Kind == operation.Convert:
		entry.Info("converted volume to a subvolume")
		c.event(ctx, t.Claim, false, "VolumeConverted", "converted to a subvolume of btrfs, which can have a standby copy")
	case t.Standby && !t.Kept:
		entry.Warn("promoted standby copy of volume")
		c.event(ctx, t.Claim, true, "StandbyPromoted", describePromotion(*t))
	case t.Entry != "" && !t.Kept:
		entry.Info("undeleted volume")
		c.event(ctx, t.Claim, false, "VolumeUndeleted", fmt.Sprintf("brought %s back from the trash of node %s", t.Entry, t.Target))
	case op.Kind == operation.Import:
		entry.Info("imported volume")
		c.event(ctx, t.Claim, false, "VolumeImported", "imported and verified the files on node "+t.Target)
	case t.Kept && !t.IfMissing:
		entry.Warn("did not roll back volume, because the restore of the cluster is too long ago")
		c.event(ctx, t.Claim, true, "VolumeRollbackExpired", "kept the data, because the restore of the cluster is too long ago: kelp volume restore replaces it")
	case t.Kept && !t.InPlace():
		entry.Info("bound volume to the directory that the node still had")
		c.event(ctx, t.Claim, false, "VolumeRestored", "bound to the directory that node "+t.Target+" still had")
	case !t.Kept:
		entry.WithField("version", t.Backup.Set).Info("restored volume")
		if caveat := t.Backup.Caveat(); caveat != "" {
			c.event(ctx, t.Claim, true, "VolumeBackupNotConsistent", "the restored backup is "+caveat)
		}
		c.event(ctx, t.Claim, false, "VolumeRestored", fmt.Sprintf("restored from snapshot %s on node %s, backed up at %s", t.Backup.Set, t.Target, t.Backup.Time.UTC().Format(time.RFC3339)))
	}
	if t.Recovery { // a command prints them
		for _, note := range t.PassedOver {
			c.event(ctx, t.Claim, true, "VolumeCopyPassedOver", note)
		}
	}
	if notice := volumedir.OneNodeNotice(t.Shape.AccessModes, t.Target); notice != "" && t.Source != t.Target {
		c.event(ctx, t.Claim, false, volumedir.OneNodeReason, notice)
	}
	return nil
}
