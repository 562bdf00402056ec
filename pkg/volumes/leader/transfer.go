package leader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// maxPause is the longest time between attempts, as a multiple of the shortest.
const maxPause = 15

// transfer takes the steps of a restore or move that are left.
func (c *controller) transfer(ctx, wanted context.Context, op *operation.Operation) error {
	for attempt := 1; op.Transfer.Step != operation.StepDone; attempt++ {
		t := mover{c, op, *op.Transfer}
		life := ctx
		if t.Reversible() {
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
		case ctx.Err() != nil, errors.Is(err, operation.ErrReplaced):
			return errors.Join(ctx.Err(), err)
		case err == nil:
			t.Step = t.Next()
		case t.GivesUp(err, attempt):
			t.Step, t.Failed, t.Cause = operation.StepUndo, t.Step, err.Error()
		default:
			c.show(ctx, op, "waiting: %v", err)
			poll.Pause(life, time.Duration(min(attempt, maxPause))*c.Jobs.Pause)
			continue
		}
		if t.Step == operation.StepDone {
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
func (c *controller) announce(ctx context.Context, op operation.Operation) error {
	t := op.Transfer
	entry := log.G(ctx).WithField("name", t.Claim).WithField("node", t.Target)
	switch {
	case t.Cause != "" && op.Kind == operation.Move:
		c.event(ctx, t.Claim, true, "VolumeMoveFailed", t.Cause)
		return errors.New(t.Cause)
	case t.Cause != "" && op.Kind == operation.Undelete:
		c.event(ctx, t.Claim, true, "VolumeUndeleteFailed", t.Cause)
		return errors.New(t.Cause)
	case t.Cause != "":
		c.event(ctx, t.Claim, true, "VolumeRestoreFailed", t.Cause)
		return errors.New(t.Cause)
	case op.Kind == operation.Move:
		entry.Info("moved volume")
		c.event(ctx, t.Claim, false, "VolumeMoved", fmt.Sprintf("moved from node %s to node %s", t.Source, t.Target))
	case op.Kind == operation.Undelete:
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
