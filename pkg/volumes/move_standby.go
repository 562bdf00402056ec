package volumes

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
)

// PairForMove returns the ID of the pair whose standby is the target of a move, or "" if there is none. It also
// reports whether its last copy has succeeded.
func (c *Cluster) PairForMove(ctx context.Context, t operation.Transfer) (id string, works bool, _ error) {
	all, err := c.Standbys.List(ctx)
	if err != nil {
		return "", false, err
	}
	for _, r := range all {
		if !r.State.Live() || r.Primary != t.Source || r.Standby != t.Target || r.Directory != t.Directory {
			continue
		}
		source, err := c.SurveyStandbys(ctx, t.Source)
		if err != nil {
			return "", false, err
		}
		target, err := c.SurveyStandbys(ctx, t.Target)
		if err != nil {
			return "", false, err
		}
		if source.Histories != nil && target.Histories != nil { // format 5 has neither these, nor the jobs
			return r.ID, source.Sources[r.ID].Problem == "", nil
		}
	}
	return "", false, nil
}
