package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// giveWayTimeout is how long a transfer may take to end without a dead node. That includes the election of
// a leader.
const giveWayTimeout = 2 * time.Minute

// GiveWay ends the transfer of a claim without a dead node, and returns the claim's last operation. Before
// its swap, the transfer is undone; afterwards it finishes. One that does not need the node stays active.
func (c *Client) GiveWay(ctx context.Context, claim, dead string) (operation.Operation, error) {
	var op operation.Operation
	err := poll.Until(ctx, giveWayTimeout, func(ctx context.Context) (err error) {
		op, err = c.Operations.Get(ctx, operation.TransferName(claim))
		if err != nil || !op.Needs(dead) {
			return err
		}
		if err := c.markDead(ctx, op, dead); err != nil {
			return err
		}
		return fmt.Errorf("the %s of claim %s has not ended: %s", op.Kind, claim, op.Progress)
	})
	return op, err
}

// markDead tells the leader that a transfer must do without a node.
func (c *Client) markDead(ctx context.Context, op operation.Operation, node string) error {
	err := c.Operations.Update(ctx, &op, func(o *operation.Operation) {
		if !slices.Contains(o.Dead, node) {
			o.Dead = append(o.Dead, node)
		}
	})
	if errors.Is(err, operation.ErrReplaced) {
		return nil
	}
	return err
}

// giveWayToRescue ends the transfers that need a node which is lost or has left the cluster. It must precede
// the search for copies, because these transfers still change where the data is. A recovery that waits is
// left to the transfer that replaces it.
func (c *Cluster) giveWayToRescue(ctx context.Context) error {
	all, err := c.Operations.List(ctx)
	if err != nil {
		return err
	}
	ending := map[string]string{} // a dead node, by claim
	for _, op := range all {
		t := op.Transfer
		if t == nil || (t.Recovery && t.Reversible()) {
			continue
		}
		for _, node := range []string{t.Source, t.Target} {
			if !op.Needs(node) {
				continue
			}
			lost, err := c.GoneOrLost(ctx, node)
			if err == nil && lost {
				ending[t.Claim] = node
				err = c.markDead(ctx, op, node)
			}
			if err != nil {
				return err
			}
		}
	}
	for claim, node := range ending {
		_, _ = c.GiveWay(ctx, claim, node) // the plan of that claim reports it, and the others go on
	}
	return ctx.Err()
}
