package volumes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// releaseTimeout is how long Cancel waits for the node of a volume that has no operation.
const releaseTimeout = 10 * time.Second

// Cancel ends the restore or move of a claim, unless that has replaced the data, and waits for its end.
// Without one, it releases the volume, which stays held if a snapshot from before the operation is
// restored. Progress may be nil.
func (c *Cluster) Cancel(ctx context.Context, claim string, show progress.Func) error {
	op, err := c.Operations.Get(ctx, operation.TransferName(claim))
	if err != nil {
		return err
	}
	if op.Active() {
		if err := c.Operations.Update(ctx, &op, func(o *operation.Operation) { o.Cancel = true }); err != nil {
			return err
		}
		switch op, err = c.Wait(ctx, op, show); {
		case op.Active():
			return err
		case op.Error == "":
			return fmt.Errorf("too late: the %s has finished", op.Kind)
		}
		_, err := c.showCleanups(ctx, claim, show)
		return err
	}
	v, err := c.VolumeOf(ctx, claim)
	if err != nil {
		return err
	}
	// That node may have to undo a swap first.
	if nodes, err := c.showCleanups(ctx, claim, show); err != nil || slices.Contains(nodes, v.Node()) {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, releaseTimeout, fmt.Errorf("node %s %w", v.Node(), job.ErrUnreachable))
	defer cancel()
	_, err = c.Jobs.Run(ctx, v.Node(), job.Job{Kind: job.Release, Targets: []job.Target{{Directory: v.Directory(), NodePath: v.Shape().NodePath}}}, nil)
	return err
}

// showCleanups shows and returns the nodes that have yet to clean up after a transfer of a claim.
func (c *Cluster) showCleanups(ctx context.Context, claim string, show progress.Func) (nodes []string, _ error) {
	all, err := c.Operations.Cleanups(ctx)
	for _, left := range all {
		if left.Transfer.Claim == claim && len(left.Jobs) > 0 {
			nodes = append(nodes, left.Node)
			show.Stepf("node %s cleans up when it responds; if it is lost, run kelp node lost %[1]s", left.Node)
		}
	}
	return nodes, err
}
