package judge

import (
	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/explain/containers"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// needsOfSubjects are the facts that explain any problem of a subject.
var needsOfSubjects = map[string][]issue.Fact{
	issue.SubjectAPI:         {issue.KelpDown, issue.DatastoreDown},
	issue.SubjectControllers: {issue.DatastoreDown},
	issue.SubjectDNS:         {issue.NoReadyNode},
}

// Explain returns one issue for each cause, with the issues that follow from it as its effects. Problems with effects
// come first.
func Explain(e observe.Evidence, issues []issue.Issue) []issue.Issue {
	findings := issue.Group(issues)
	if e.API.Available() && (e.Scope == observe.ForDoctor || e.Scope == observe.ForUser) {
		findings = containers.Explain(e, findings)
	}
	list := linkShortages(e, control.WithoutFalseDiskSpeed(e, findings))
	for i, f := range list {
		if f.Level == issue.Problem {
			list[i] = f.Follows(needsOfSubjects[f.Subject]...)
		}
		if f.Level == issue.Warning && f.Subject == issue.SubjectFirewall {
			list[i] = f.Follows(issue.PathBlocked)
		}
		if f.Level == issue.Problem && control.IsDiskCheck(f) {
			list[i] = f.Shows(issue.DiskUnusable)
		}
	}
	return issue.Explain(issue.Nest(list))
}
