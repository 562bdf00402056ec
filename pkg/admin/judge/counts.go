package judge

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// countApplications sets Applications, and returns the issue that counts their problems. The last line of the status
// has that count unless it names something that fails.
func (r *Result) countApplications() []issue.Issue {
	if gaps := r.Gaps(); len(gaps) > 0 && gaps[0].Hides == observe.AllApplications {
		r.Applications = &issue.Applications{Unknown: gaps[0].Text}
		return nil
	}
	a := &issue.Applications{Sites: r.Verdicts.Tally(issue.Site), Workloads: r.Verdicts.Tally(issue.Workload), Claims: r.Verdicts.Tally(issue.Claim)}
	r.Applications = a
	for _, f := range r.Findings {
		if f.InApplications && f.NeedsAttention() {
			a.Problems++
		}
	}
	degraded := 0
	for _, v := range r.Verdicts {
		switch {
		case !slices.Contains([]issue.Category{issue.Site, issue.Service, issue.Workload, issue.Claim}, v.Category):
		case v.State == issue.Failing && !v.Redundant:
			return nil
		case v.State == issue.Degraded:
			degraded++
		}
	}
	if a.Problems == 0 {
		return nil
	}
	f := issue.Has(issue.Cluster, objects.Name{Kind: issue.KindApplications, Name: issue.SubjectCluster}, issue.Degraded)
	f.Brief = issue.Count(a.Problems, "problem") + " in applications"
	f.Summary = f.Brief
	f.Redundant = a.Problems <= degraded
	return []issue.Issue{f}
}

// countSubjects gives a state to the subjects of the other problems, such as the cluster DNS, unless the object of a
// problem already needs attention. Their alerts are warnings, so that they do not stop the heartbeat.
func (r *Result) countSubjects() (list []issue.Issue) {
	needsAttention := map[objects.Name]bool{}
	for _, v := range r.Verdicts {
		if v.Summary != "" && (v.State == issue.Degraded || v.State == issue.Failing) {
			needsAttention[v.Object()] = true
		}
	}
	counts := map[string]int{}
	for _, f := range r.Findings {
		if f.Level != issue.Problem || f.InApplications || f.State != "" || needsAttention[f.About] {
			continue
		}
		counts[f.Subject]++
		told := issue.Has(issue.Cluster, objects.Name{Kind: issue.KindCheck, Name: f.Subject}, issue.Degraded)
		told.Summary = printable.Redact(printable.Line(f.Line()))
		if f.Code == issue.ClusterProblem {
			told = told.Raise(f.Code, health.Warning, told.Summary, "kelp doctor")
		}
		list = append(list, told)
	}
	for i, f := range list {
		list[i].Brief = issue.Count(counts[f.About.Name], "problem") + " with " + f.About.Name
	}
	return list
}
