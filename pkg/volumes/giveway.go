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
		if err := c.MarkDead(ctx, op, dead); err != nil {
			return err
		}
		return fmt.Errorf("the %s of claim %s has not ended: %s", op.Kind, claim, op.Progress)
	})
	return op, err
}

// MarkDead tells the leader that a transfer must do without a node.
func (c *Client) MarkDead(ctx context.Context, op operation.Operation, node string) error {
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
