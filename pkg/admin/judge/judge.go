package judge

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks"
	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// Result is all that follows from some evidence.
type Result struct {
	observe.Evidence
	// Issues is the list from which the other fields are derived.
	Issues []issue.Issue
	// Findings has one issue for each cause, with its effects.
	Findings []issue.Issue
	Verdicts issue.Verdicts
	// Applications is nil on an agent, and without the API.
	Applications *issue.Applications
	// Checked are the codes whose alerts may end, because their checks have all their sources.
	Checked []health.Code
}

// Collect reads the sources of the scope of some evidence.
func Collect(ctx context.Context, e observe.Evidence, opts observe.Options) observe.Evidence {
	opts.Blames = checks.Blames
	return observe.Collect(ctx, e, opts)
}

// Assess is like Of, and reads what was changed in the applications that fail. It sends no request if all work.
func Assess(ctx context.Context, e observe.Evidence) Result {
	r := Of(e)
	if len(e.Cluster.Errs) == 0 {
		e.Cluster.History = changes.Observe(ctx, e, r.Verdicts)
		changes.AddToVerdicts(e, r.Verdicts)
	}
	return r
}

// Of judges evidence. On an agent, only this machine gets a verdict.
func Of(e observe.Evidence) Result {
	e = e.WithoutLeaving().Indexed()
	r := Result{Evidence: e, Checked: []health.Code{issue.APIUnavailable, issue.NoQuorum}}
	for _, c := range checks.All {
		r.Issues = append(r.Issues, c.Issues(e)...)
	}
	for i, f := range r.Issues {
		isApplication := f.InApplications && f.State != "" && f.Category != issue.Cluster
		if isApplication && e.IsSilenced(f.About) {
			r.Issues[i].Silenced = true
		}
	}
	hasAPI := e.API.Fault() == ""
	switch {
	case e.Server && !hasAPI:
		r.Issues = withoutAPI(e, r.Issues)
	case hasAPI:
		r.Issues = append(r.Issues, checkGaps(e)...)
		r.Checked = slices.Concat(r.Checked, checks.Checked(e), []health.Code{issue.CheckFailed})
	}
	r.Findings = Explain(e, r.Issues)
	r.Verdicts = issue.Judge(r.Issues)
	switch {
	case !e.Server:
		r.Verdicts = ofAgent(e, r.Verdicts)
	case hasAPI:
		r.Issues = slices.Concat(r.Issues, r.countApplications(), r.countSubjects())
		r.Verdicts = issue.Judge(r.Issues)
		changes.AddToVerdicts(e, r.Verdicts)
	default: // the fault of the cluster comes first
		r.Verdicts = slices.Concat(r.Verdicts.Of(issue.Cluster), r.Verdicts.Of(issue.Machine), r.Verdicts.Of(issue.Backup))
	}
	return r
}

// checkGaps returns an issue for each source that could not be read.
func checkGaps(e observe.Evidence) (list []issue.Issue) {
	for _, gap := range e.Gaps() {
		list = append(list, issue.Unread(gap.Hides, gap.Text, suggest.On(e.Config.Node.Name, "kelp doctor")).Follows(issue.DatastoreDown))
	}
	return list
}

func ofAgent(e observe.Evidence, all issue.Verdicts) issue.Verdicts {
	if e.API.Err == "" && !e.Lacks("nodes") {
		return all.Of(issue.Machine)
	}
	return append(all.Of(issue.Machine), issue.Verdict{Category: issue.Cluster, State: issue.Unchecked, Summary: "the Node of this machine"})
}
