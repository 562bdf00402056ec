package nodes

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
)

// CheckDisks reports the problems of this machine's disks: those that the doctor has just measured, and
// those that only kelp's longer checks find.
func CheckDisks(e observe.Evidence) (list []issue.Issue) {
	var problems []health.Problem
	if e.Status != nil {
		problems = slices.DeleteFunc(slices.Clone(e.Status.Problems), func(p health.Problem) bool { return !IsOfDisk(p) })
	}
	for _, fresh := range e.Disks {
		isKnown := slices.ContainsFunc(problems, func(p health.Problem) bool {
			saysAsMuch := p.Code == fresh.Code || fresh.Code == issue.CheckFailed
			return p.Object == fresh.Object && saysAsMuch
		})
		if !isKnown {
			problems = append(problems, fresh)
		}
	}
	for _, p := range problems {
		f := issue.FromProblem(p)
		f.Subject = issue.SubjectKelp
		first, rest, _ := strings.Cut(p.Cause, "\n")
		f.Text = p.Object + ": " + first
		f.Cause = rest
		if p.Code == issue.CheckFailed {
			f.Level = issue.Unknown
		}
		if p.Code == health.DiskUnresponsive {
			f = f.Shows(issue.DiskHangs, issue.DirectoryHangs(p.Object))
		}
		if p.Code == health.DiskReadOnly || p.Code == health.DiskFull {
			f = f.Follows(issue.DiskUnusable)
		}
		list = append(list, f)
	}
	return list
}

// IsOfDisk reports whether a problem is about a disk, and not about the component that watches them.
func IsOfDisk(p health.Problem) bool { return p.Component == names.Disks && p.Object != names.Disks }
