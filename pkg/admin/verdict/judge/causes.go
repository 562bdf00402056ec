package judge

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/control"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
)

// needsOfSubjects are the facts that explain any problem of a subject.
var needsOfSubjects = map[string][]finding.Fact{
	finding.SubjectAPI:         {finding.KelpDown, finding.DatastoreDown},
	finding.SubjectControllers: {finding.DatastoreDown},
	finding.SubjectDNS:         {finding.NoReadyNode},
}

// Nest moves each problem that follows from another one into the effects of that one. Problems with effects
// come first.
func Nest(e evidence.Evidence, findings []finding.Finding) []finding.Finding {
	list := linkShortages(e, control.WithoutFalseDiskSpeed(e, slices.Clone(findings)))
	for i, f := range list {
		if f.Level == finding.Problem {
			list[i] = f.Follows(needsOfSubjects[f.Subject]...)
		}
		if f.Level == finding.Warning && f.Subject == finding.SubjectFirewall {
			list[i] = f.Follows(finding.PathBlocked)
		}
		if f.Level == finding.Problem && control.IsDiskCheck(f) {
			list[i] = f.Shows(finding.DiskUnusable)
		}
	}
	return finding.Explain(finding.Nest(list))
}
