package judge

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// Collect gathers the evidence for All and Survey.
func Collect(ctx context.Context, e observe.Evidence, opts observe.Options) observe.Evidence {
	opts.Blames = func(e observe.Evidence, _ observe.Source) bool {
		return slices.ContainsFunc(run(e, clusterChecks), func(f issue.Issue) bool { return f.Level == issue.Problem })
	}
	e = observe.Collect(ctx, e, opts)
	if e.Server && e.API.Fault() == "" && len(e.Cluster.Errs) == 0 {
		e.Cluster.History = ObserveChanges(ctx, e, e.Client)
	}
	return e
}
