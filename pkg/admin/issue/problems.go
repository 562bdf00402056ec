package issue

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// FromProblem returns the finding for a problem, which is the form in which components and other
// machines report.
func FromProblem(p health.Problem) Issue {
	f := Issue{Level: Problem, Cause: p.Cause, Component: p.Component}
	if p.Severity == health.Warning {
		f.Level = Warning
	}
	if p.Remedy != "" {
		f.Next = []string{p.Remedy}
	}
	return f.Of(p)
}

// Problems returns the findings that have a code, in the form that alerts, metrics and other machines get.
func Problems(findings []Issue) (list []health.Problem) {
	for _, f := range findings {
		if f.Code == "" {
			continue
		}
		p := health.Problem{Code: f.Code, Object: f.Object, Severity: health.Warning, Component: f.Component, Cause: f.Cause, Remedy: strings.Join(f.Next, "; ")}
		if f.Level == Problem {
			p.Severity = health.Error
		}
		list = append(list, p)
	}
	return list
}

// Merge returns the warnings and problems about an object as one finding with a code, whose cause has a
// line for each. It returns nil if there are none.
func Merge(code health.Code, object string, findings ...Issue) []Issue {
	bad := slices.DeleteFunc(slices.Clone(findings), func(f Issue) bool { return !f.NeedsAttention() })
	if len(bad) == 0 {
		return nil
	}
	merged := Issue{Level: Warning, Subject: bad[0].Subject, Code: code, Object: object, Next: bad[0].Next}
	var lines []string
	for _, f := range bad {
		merged.Root += f.Root
		lines = append(lines, printable.Line(f.Line()))
		if f.Level == Problem {
			merged.Level = Problem
		}
	}
	merged.Cause = strings.Join(lines, "\n")
	return []Issue{merged}
}

// AsProblems is like Merge, and returns the result as a problem.
func AsProblems(code health.Code, object string, findings ...Issue) []health.Problem {
	return Problems(Merge(code, object, findings...))
}
