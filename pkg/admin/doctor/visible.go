package doctor

import (
	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/explain/changes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// DiagnoseVisible returns the problems of nodes and pods. It calls nothing good, because it has only what
// these report about themselves.
func DiagnoseVisible(v observe.Visible) Report {
	v.Scope = observe.ForUser
	v.Evidence = v.Indexed()
	r := Report{Node: v.API.URL, Time: v.Now, Partial: true}
	if len(v.Cluster.Nodes) > 0 {
		r.Findings = nodes.Check(v.Evidence)
	}
	r.Findings = append(r.Findings, workloads.Check(v.Evidence)...)
	for i, f := range r.Findings {
		if f.Level == issue.Good {
			r.Findings[i].Level = issue.Note
		}
	}
	for _, text := range v.Unchecked() {
		r.Findings = append(r.Findings, issue.NewUnknown(issue.SubjectCluster, text))
	}
	r.Findings = changes.AddToFindings(v.Evidence, judge.Explain(v.Evidence, r.Findings))
	return r
}
