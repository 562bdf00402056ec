package volumes

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// The records with which a server decides what fits into its snapshot directory.
type (
	EstimateRequest = operation.EstimateRequest
	Estimated       = operation.Estimated
	Need            = operation.Need
	Refusal         = operation.Refusal
)

// ErrNoEstimate reports a leader that has accepted the request for an estimate, and has failed.
var ErrNoEstimate = errors.New("the leader has no estimate")

// Estimate returns the space that a backup needs, and that older backups can free. Progress may be nil.
func (c *Client) Estimate(ctx context.Context, r EstimateRequest, show progress.Func) (Estimated, error) {
	op := operation.New(operation.Estimate)
	op.Estimate = &r
	op, err := c.perform(ctx, op, show)
	if op.Error != "" {
		return Estimated{}, fmt.Errorf("%w: %w", ErrNoEstimate, err)
	}
	if err != nil {
		return Estimated{}, fmt.Errorf("estimate size of backups: %w", err)
	}
	return op.Estimated, nil
}

// WantedClaims returns the claims that a backup of all volumes contains.
func (c *Cluster) WantedClaims(ctx context.Context) (claims []string, err error) {
	all, err := c.Volumes(ctx)
	for _, v := range all {
		if v.Wanted() {
			claims = append(claims, v.Name())
		}
	}
	return claims, err
}

// Prune returns when the leader has deleted the data of the sets that are gone.
func (c *Client) Prune(ctx context.Context) error {
	_, err := c.perform(ctx, operation.New(operation.Prune), nil)
	return err
}

// UsesTemporarySpace reports whether a backup, restore or move is running. Each of them can hold space on a disk
// that it will release.
func (c *Client) UsesTemporarySpace(ctx context.Context) (bool, error) {
	all, err := c.Operations.List(ctx)
	for _, op := range all {
		copiesData := op.Backup != nil || op.Transfer != nil
		if op.Active() && copiesData {
			return true, nil
		}
	}
	return false, err
}
