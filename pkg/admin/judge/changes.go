package judge

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// ObserveChanges reads what was changed in the applications that fail. It sends no request if all work.
func ObserveChanges(ctx context.Context, e observe.Evidence, client objects.Client) objects.History {
	e = e.WithoutLeaving()
	ofWorkloads := judgeWorkloads(e)
	return changes.Observe(ctx, e, client, slices.Concat(judgeSites(e), sites.JudgeServices(e, ofWorkloads), ofWorkloads))
}

// applicationsWithChanges is like Applications, and its alerts name the change before each failure.
func applicationsWithChanges(e observe.Evidence) issue.Verdicts {
	list := Applications(e)
	changes.AddToVerdicts(e, list)
	return list
}
