package planning

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// PairForMove returns the ID of the pair whose standby is the target of a move, or "" if there is none. It also
// reports whether its last copy has succeeded.
func (c Planner) PairForMove(ctx context.Context, t operation.Transfer) (id string, works bool, _ error) {
	all, err := c.Standbys.List(ctx)
	if err != nil {
		return "", false, err
	}
	for _, r := range all {
		if !r.State.Live() || t.From() != (operation.Site{Node: r.Primary}) || t.To() != (operation.Site{Node: r.Standby}) || r.Directory != t.Directory {
			continue
		}
		source, err := c.SurveyStandbys(ctx, t.Source)
		if err != nil {
			return "", false, err
		}
		if _, err := c.SurveyStandbys(ctx, t.Target); err != nil {
			return "", false, err
		}
		return r.ID, source.Sources[r.ID].Problem == "", nil
	}
	return "", false, nil
}

// misfitNote returns a warning if a node is the standby of a transfer's volume, and the leader has found that its
// pods cannot run there. Otherwise it returns "".
func (c Planner) misfitNote(ctx context.Context, t operation.Transfer, node string) string {
	pairs, _ := volumelist.For(c.Cluster).ReadPairings(ctx) // the transfer reports a broken datastore
	serving, _ := standby.PairsOf(pairs.Records, t.Source, t.Directory)
	verdict := pairs.Verdicts[t.Claim]
	if serving.Standby != node || verdict.Pair != serving.ID || verdict.Pods.Misfit.Fits() {
		return ""
	}
	return "at the last check for a failover, its pods could not run on node " + node + ": " + job.Reason(verdict.Pods.Misfit.Cause)
}
