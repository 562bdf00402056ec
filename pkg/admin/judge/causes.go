package judge

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// needsOfSubjects are the facts that explain any problem of a subject.
var needsOfSubjects = map[string][]issue.Fact{
	issue.SubjectAPI:         {issue.KelpDown, issue.DatastoreDown},
	issue.SubjectControllers: {issue.DatastoreDown},
	issue.SubjectDNS:         {issue.NoReadyNode},
}

// Nest moves each problem that follows from another one into the effects of that one. Problems with effects
// come first.
func Nest(e observe.Evidence, findings []issue.Issue) []issue.Issue {
	list := linkShortages(e, control.WithoutFalseDiskSpeed(e, slices.Clone(findings)))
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
