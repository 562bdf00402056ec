package volumes

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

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
		switch op, err = c.wait(ctx, op, show); {
		case op.Active():
			return err
		case op.Error == "":
			return fmt.Errorf("too late: the %s has finished", op.Kind)
		}
		return nil
	}
	v, err := c.volumeOf(ctx, claim)
	if err != nil {
		return err
	}
	_, err = c.Jobs.Run(ctx, v.Node(), job.Job{Kind: job.Release, Targets: []job.Target{{Directory: v.Directory()}}}, nil)
	return err
}
