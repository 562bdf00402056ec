package addons

import (
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// CheckAbsent reports the objects that wait for an add-on that is not installed, with one finding for each add-on.
func CheckAbsent(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	for _, d := range references.Dependents(&e.Cluster, e.Config) {
		if !observe.OverdueObject(e, d) {
			continue
		}
		for _, b := range references.Follow(&e.Cluster, d.Links) {
			found.Add(b.Key(), waitsFor(d, b.WithSettings(e.Config)))
		}
	}
	return found.Issues()
}

func waitsFor(d references.Dependent, b references.Break) issue.Issue {
	name := objects.NameOf(d.Kind, d).String()
	f := issue.NewWarning(issue.SubjectCluster, name+" waits for an add-on", b.Fault, b.Advice...)
	f.About = objects.NameOf(d.Kind, d)
	if d.IsUnserved {
		f.Level = issue.Problem
		f.Subject = issue.SubjectServices
		f.Text = name + " cannot be reached"
	}
	return f
}
