package volumes

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
)

// ResticProblem returns why a node cannot run restic, or "". The error is set if it did not respond.
func (c *Cluster) ResticProblem(ctx context.Context, node string) (string, error) {
	r, err := c.AskOnce(ctx, node, job.Job{Kind: job.Measure, OnlyRestic: true})
	if r.Restic != "" {
		return job.Reason(r.Restic), nil
	}
	return "", err
}
