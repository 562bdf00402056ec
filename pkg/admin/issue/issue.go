package issue

import (
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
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

// Issue is the result of a check. The doctor prints it unless it has no Text, because another issue tells its cause.
type Issue struct {
	Level   Level    `json:"level"`
	Subject string   `json:"subject"` // such as "pods"
	Text    string   `json:"text"`
	Cause   string   `json:"cause,omitempty"`
	Next    []string `json:"next,omitempty"` // commands and instructions
	// Details are lines that continue the text.
	Details []string `json:"details,omitempty"`
	// Affected names all objects with this cause, if there are several.
	Affected []string `json:"affected,omitempty"`
	// Since describes the Changes, which were made together before the failure. Relation says how much that proves.
	Since    string   `json:"since,omitempty"`
	Relation Relation `json:"relation,omitempty"`
	Changes  []Change `json:"changes,omitempty"`
	// Logs are set by Report.AddLogs.
	Logs []Log `json:"logs,omitempty"`
	// Code and Object are those of the problem that kelp reports, if the finding is about one.
	Code   health.Code `json:"code,omitempty"`
	Object string      `json:"object,omitempty"`
	// Effects are the findings that follow from this one. The report does not list them separately.
	Effects []Issue `json:"effects,omitempty"`

	// About is the object of the issue, and Others are those of the rest of its group.
	About     objects.Name   `json:"-"`
	Others    []objects.Name `json:"-"`
	Judgement `json:"-"`

	group *group
	// facts are what the finding shows.
	facts []Fact
	// Needs are the facts of which it would be an effect.
	Needs []Fact `json:"-"`
	// Suspects are set if Cause says only how something fails. Explain then looks for a better one.
	Suspects []Suspect `json:"-"`
	// Reporter and Component say who has reported the problem. Reporter is the name of a machine, and is
	// empty for what was judged from outside.
	Reporter  string `json:"-"`
	Component string `json:"-"`
	// Root is the same for the findings of all objects that fail for one cause. It is empty if the cause is unknown.
	Root string `json:"-"`
	// Command mends a finding of a preflight check without a decision, in a shell of root.
	Command string `json:"-"`
	// OnlyNode is set if a failed preflight check lets a server run without its node part.
	OnlyNode bool `json:"-"`
	// LogSources are the containers from which the doctor reads Logs.
	LogSources []LogSource `json:"-"`
	// Page is the error page that the doctor quotes, or nil.
	Page *PageSource `json:"-"`
}

// NewGood returns a finding about something that works.
func NewGood(subject, format string, values ...any) Issue {
	return Issue{Level: Good, Subject: subject, Text: fmt.Sprintf(format, values...)}
}

// NewProblem returns a finding about something that does not work.
func NewProblem(subject, text, cause string, next ...string) Issue {
	return Issue{Level: Problem, Subject: subject, Text: text, Cause: cause, Next: next}
}

// NewWarning returns a finding about something that works, but needs attention.
func NewWarning(subject, text, cause string, next ...string) Issue {
	return Issue{Level: Warning, Subject: subject, Text: text, Cause: cause, Next: next}
}

// NewUnknown returns a finding about something that could not be checked.
func NewUnknown(subject, text string) Issue {
	return Issue{Level: Unknown, Subject: subject, Text: text}
}

// Of returns the finding with the code and the object of a problem.
func (f Issue) Of(p health.Problem) Issue {
	f.Code = p.Code
	f.Object = p.Object
	return f
}

// NeedsAttention reports whether the finding is a warning or a problem.
func (f Issue) NeedsAttention() bool { return f.Level == Warning || f.Level == Problem }

// Line returns the text and the cause as one sentence.
func (f Issue) Line() string { return strings.TrimSuffix(f.Text+": "+f.Cause, ": ") }

// WithCode returns the finding with the code of a problem.
func (f Issue) WithCode(code health.Code) Issue {
	f.Code = code
	return f
}

// WithCommand returns the finding with the command that mends it.
func (f Issue) WithCommand(command string) Issue {
	f.Command = command
	return f
}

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
