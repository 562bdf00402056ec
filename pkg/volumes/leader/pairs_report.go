package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// failoverNotice is for how long a failover is a problem, so that its alert is sent.
const failoverNotice = 10 * time.Minute

// note records the problem of a claim, or nil, and tells its owner of a new one.
func (p *pairs) note(ctx context.Context, c *pairedClaim, err error) {
	known := p.claims[c.Claim]
	problem, _ := errors.AsType[health.Problem](err)
	if c.Mode == "" {
		problem = health.Problem{}
	}
	// A cause can have figures that change with each attempt.
	isNew := problem.Code != known.problem.Code || problem.Remedy != known.problem.Remedy
	known.problem = problem
	if problem.Code == "" || !isNew {
		return
	}
	reason := "StandbyMissing"
	if problem.Code == health.StandbyLagging {
		reason = "StandbyLagging"
	}
	p.event(ctx, c.Claim, true, reason, strings.TrimSuffix(problem.Cause+"; "+problem.Remedy, "; "))
}

// storeVerdicts judges the claims with these names, for kelp volume list and the doctor.
func (p *pairs) storeVerdicts(ctx context.Context, seen observation, names sets.Set[string]) error {
	verdicts := map[string]standby.Verdict{}
	for name, last := range seen.verdicts {
		if names.Has(name) {
			last.Reason = "could not check: the leader has failed to read the claim"
			verdicts[name] = last
		}
	}
	for _, c := range seen.claims {
		c.conclude()
		verdicts[c.Claim] = c.verdict
		if c.Mode == "" {
			delete(verdicts, c.Claim)
		}
	}
	return p.Standbys.SetVerdicts(ctx, verdicts)
}

// report passes the problems to the status, and through the cluster state to kelp volume list.
func (p *pairs) report(ctx context.Context, claims []*pairedClaim) error {
	var problems []error
	causes := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(p.claims)) {
		if problem := p.claims[name].problem; problem.Code != "" {
			problems = append(problems, problem)
			causes[name] = problem.Cause
		}
	}
	for _, c := range claims {
		problems = append(problems, recentFailover(c.transfer, c.Now))
	}
	health.Report(ctx, health.StandbyMissing, errors.Join(problems...))
	return p.Standbys.SetProblems(ctx, causes)
}

// recentFailover returns the problem of a claim whose last transfer was a failover a moment ago, or nil.
func recentFailover(op operation.Operation, now time.Time) error {
	t := op.Transfer
	if t == nil || !t.Failover || op.Error != "" || now.Sub(op.Finished) > failoverNotice {
		return nil
	}
	return health.Problem{
		Code: health.VolumeFailedOver, Object: t.Claim, Cause: "claim " + t.Claim + " has failed over: " + describePromotion(*t),
		Remedy: "later writes are in the trash of " + t.Source + " once it is back: kelp volume list " + t.Claim,
	}
}

func describePromotion(t operation.Transfer) string {
	return fmt.Sprintf("the standby copy on node %s is now the volume, with all writes until %s", t.Target, t.DataTime.UTC().Format(time.RFC3339))
}
