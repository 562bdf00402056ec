package doctor

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
)

// survey has the alerts of some evidence: those of the judge, and by machine those that were reported.
type survey struct {
	judge.Result
	Problems []health.Problem
	Reported map[string][]health.Problem
	Roots    map[string]string // by the code and the object
}

func surveyOf(e observe.Evidence) survey {
	s := survey{Result: judge.Of(e), Reported: map[string][]health.Problem{}, Roots: map[string]string{}}
	for _, f := range s.Verdicts.Alerts() {
		s.Reported[f.Reporter] = append(s.Reported[f.Reporter], f.Problem())
		s.Roots[string(f.Code)+" "+f.Object] = f.Root
	}
	s.Problems = s.Reported[""]
	delete(s.Reported, "")
	return s
}

// Covers reports whether all alerts with a code may end.
func (s survey) Covers(code health.Code) bool { return s.mayEnd(code, "") }

func (s survey) mayEnd(code health.Code, object string) bool {
	holds := func(f issue.Issue) bool { return f.Undecided && f.Code == code && cmp.Or(f.Object, object) == object }
	return slices.Contains(s.Checked, code) && !slices.ContainsFunc(s.Issues, holds)
}

func (s survey) Has(code health.Code) bool {
	return slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Code == code })
}

func sitesOf(e observe.Evidence) []sites.Site { return sites.List(e, judge.Of(e).Verdicts) }
