package volumes

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// Move moves the volume of a claim to a node.
func (c *Cluster) Move(ctx context.Context, claim, node string, show progress.Func) Result {
	if op, err := c.Operations.Get(ctx, operation.TransferName(claim)); err == nil && op.Active() && op.Kind == operation.Move && op.Transfer.Target == node {
		return c.result(ctx, op, nil, show)
	}
	t, err := c.planMove(ctx, claim, node)
	if err != nil || t.Source == t.Target {
		return Result{Claim: claim, Node: node, Err: err}
	}
	if room := c.roomForMove(ctx, t); room != nil && len(room.Purges) > 0 {
		show.Step(DescribePurges(room.Purges))
		t.Room = orderOf(room)
	}
	op, err := c.begin(ctx, operation.Move, t)
	return c.result(ctx, op, err, show)
}

func (c *Cluster) planMove(ctx context.Context, claim, node string) (t operation.Transfer, err error) {
	v, err := c.volumeOf(ctx, claim)
	if err != nil {
		return t, err
	}
	t, err = c.TransferOf(ctx, v)
	if err != nil {
		return t, err
	}
	if t.Lost {
		return t, fmt.Errorf("its node %s %w: use kelp volume restore", t.Source, job.ErrGone)
	}
	t.Target, err = c.place(ctx, node, "", nil)
	return t, err
}

// roomForMove returns what the target must delete in its trash, or nil. The move itself reports a node
// that does not respond, and a volume that does not fit.
func (c *Cluster) roomForMove(ctx context.Context, t operation.Transfer) *copies.Room {
	trash, err := c.askOnce(ctx, t.Target, job.Job{Kind: job.ListTrash})
	if err != nil || len(trash.Trash) == 0 {
		return nil
	}
	sizes, err := c.askOnce(ctx, t.Source, job.Job{Kind: job.Measure})
	if err != nil {
		return nil
	}
	target := copies.Node{Trash: entriesOf(t.Target, trash.Trash), Disk: trash.Disk}
	room := copies.RoomOn(t.Target, target, func(string) bool { return false })
	if _, err := room.Reserve(sizes.Used[t.Directory]); err != nil {
		return nil
	}
	return room
}
