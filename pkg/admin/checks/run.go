package checks

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// IsAdvice reports whether only the doctor runs the check.
func (c Check) IsAdvice() bool { return c.Kind == ClusterAdvice || c.Kind == MachineAdvice }

func (c Check) needsAPI() bool { return c.Kind != OfMachine && c.Kind != MachineAdvice }

// Issues runs the check, unless the evidence is not meant for it.
func (c Check) Issues(e observe.Evidence) []issue.Issue {
	// The objects of an API server that is not ready can be out of date. They only explain the fault to the doctor.
	isOutdated := c.needsAPI() && e.API.Fault() != ""
	isOnlyForDoctor := c.IsAdvice() || isOutdated
	switch {
	case !e.Scope.Has(c.Needs...), c.needsAPI() && e.API.Err != "", isOnlyForDoctor && e.Scope != observe.ForDoctor:
		return nil
	}
	isBlind := e.API.Fault() == "" && e.Lacks(c.Needs...)
	list := c.Run(e)
	for i := range list {
		f := &list[i]
		f.InApplications = c.Kind == OfApplications
		if isOnlyForDoctor {
			f.Judgement = issue.Judgement{}
		}
		if c.IsAdvice() && f.Level == issue.Problem {
			f.Level = issue.Warning
		}
		if isBlind && (f.State == issue.Ready || f.State == issue.Starting) {
			f.State = issue.Unchecked
		}
		if c.Kind == OfMachine && f.About.Name == "" && f.Code != issue.ClusterProblem {
			f.About.Name = e.Config.Node.Name
		}
	}
	return list
}

// Checked returns the codes whose checks have all their sources. It includes the empty code if nothing is missing.
func Checked(e observe.Evidence) (list []health.Code) {
	var blind []health.Code
	for _, c := range All {
		if !e.Lacks(c.Needs...) {
			list = append(list, c.Codes...)
		} else if !c.IsAdvice() {
			blind = append(append(blind, ""), c.Codes...)
		}
	}
	return slices.DeleteFunc(append(list, ""), func(code health.Code) bool { return slices.Contains(blind, code) })
}

// Blames reports whether a check that needs a source finds a problem.
func Blames(e observe.Evidence, source observe.Source) bool {
	return slices.ContainsFunc(All, func(c Check) bool {
		return slices.Contains(c.Needs, source) && slices.ContainsFunc(c.Issues(e), func(f issue.Issue) bool { return f.Level == issue.Problem })
	})
}

// alerting returns a check whose problems get an alert, because no other verdict covers its subject. Other
// checks give single findings that code.
func alerting(c func(observe.Evidence) []issue.Issue) func(observe.Evidence) []issue.Issue {
	return func(e observe.Evidence) []issue.Issue {
		list := c(e)
		for i, f := range list {
			if f.Level == issue.Problem {
				list[i] = f.WithCode(issue.ClusterProblem)
			}
		}
		return list
	}
}
