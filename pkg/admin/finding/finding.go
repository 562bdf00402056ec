package finding

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Level is the severity of a finding.
type Level string

// The levels of findings.
const (
	Good    Level = "good"
	Note    Level = "note"    // it works, and this is worth knowing
	Warning Level = "warning" // it works, but needs attention
	Problem Level = "problem" // something does not work
	Unknown Level = "unknown" // it could not be checked
)

// Finding is the result of a check.
type Finding struct {
	Level   Level    `json:"level"`
	Subject string   `json:"subject"` // such as "pods"
	Text    string   `json:"text"`
	Cause   string   `json:"cause,omitempty"`
	Next    []string `json:"next,omitempty"` // commands and instructions
	// Details are lines that continue the text.
	Details []string `json:"details,omitempty"`
	// Logs are set by Report.AddLogs.
	Logs []Log `json:"logs,omitempty"`
	// Code and Object are those of the problem that kelp reports, if the finding is about one.
	Code   health.Code `json:"code,omitempty"`
	Object string      `json:"object,omitempty"`
	// Effects are the findings that follow from this one. The report does not list them separately.
	Effects []Finding `json:"effects,omitempty"`

	// facts are what the finding shows.
	facts []Fact
	// Needs are the facts of which it would be an effect.
	Needs []Fact `json:"-"`
	// Name is that of the object, for the list of a group.
	Name string `json:"-"`
	// LogSources are the containers from which the doctor reads Logs.
	LogSources []LogSource `json:"-"`
}

// NewGood returns a finding about something that works.
func NewGood(subject, format string, values ...any) Finding {
	return Finding{Level: Good, Subject: subject, Text: fmt.Sprintf(format, values...)}
}

// NewProblem returns a finding about something that does not work.
func NewProblem(subject, text, cause string, next ...string) Finding {
	return Finding{Level: Problem, Subject: subject, Text: text, Cause: cause, Next: next}
}

// NewWarning returns a finding about something that works, but needs attention.
func NewWarning(subject, text, cause string, next ...string) Finding {
	return Finding{Level: Warning, Subject: subject, Text: text, Cause: cause, Next: next}
}

// NewUnknown returns a finding about something that could not be checked.
func NewUnknown(subject, text string) Finding {
	return Finding{Level: Unknown, Subject: subject, Text: text}
}

// Of returns the finding with the code and the object of a problem.
func (f Finding) Of(p health.Problem) Finding {
	f.Code, f.Object = p.Code, p.Object
	return f
}

// AsProblems returns the warnings and problems among the findings about an object as one problem, if
// there are any.
func AsProblems(code health.Code, object string, findings ...Finding) []health.Problem {
	bad := slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Level != Warning && f.Level != Problem })
	if len(bad) == 0 {
		return nil
	}
	return []health.Problem{AsProblem(code, object, bad)}
}

// AsProblem returns findings as one problem, whose cause has a line for each.
func AsProblem(code health.Code, object string, findings []Finding) health.Problem {
	p := health.Problem{Code: code, Object: object, Severity: health.Warning, Remedy: strings.Join(findings[0].Next, "; ")}
	var lines []string
	for _, f := range findings {
		lines = append(lines, printable.Line(strings.TrimSuffix(f.Text+": "+f.Cause, ": ")))
		if f.Level == Problem {
			p.Severity = health.Error
		}
	}
	p.Cause = strings.Join(lines, "\n")
	return p
}
