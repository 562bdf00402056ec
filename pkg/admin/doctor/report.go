package doctor

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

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

	facts, needs []fact // what it shows, and what would explain it
	name         string // of its object, for the list of a group
	logs         []logSource
}

func good(subject, format string, values ...any) Finding {
	return Finding{Level: Good, Subject: subject, Text: fmt.Sprintf(format, values...)}
}

func problem(subject, text, cause string, next ...string) Finding {
	return Finding{Level: Problem, Subject: subject, Text: text, Cause: cause, Next: next}
}

func warning(subject, text, cause string, next ...string) Finding {
	return Finding{Level: Warning, Subject: subject, Text: text, Cause: cause, Next: next}
}

// of returns the finding with the code and the object of a problem.
func (f Finding) of(p health.Problem) Finding {
	f.Code, f.Object = p.Code, p.Object
	return f
}

func unknown(subject, text string) Finding {
	return Finding{Level: Unknown, Subject: subject, Text: text}
}

// Report contains the findings, causes before their effects.
type Report struct {
	Node     string    `json:"node"`
	Time     time.Time `json:"time"`
	Findings []Finding `json:"answers"`
	// Partial is set if the user may see only a part of the cluster. Node is then the URL of the API.
	Partial bool `json:"partial,omitempty"`
}

// Count returns the number of findings of a level.
func (r Report) Count(level Level) int {
	n := 0
	for _, f := range r.Findings {
		if f.Level == level {
			n++
		}
	}
	return n
}

// Summary returns the number of problems and warnings as text.
func (r Report) Summary() string {
	var parts []string
	for _, level := range []Level{Problem, Warning} {
		switch n := r.Count(level); n {
		case 0:
		case 1:
			parts = append(parts, "1 "+string(level))
		default:
			parts = append(parts, fmt.Sprintf("%d %ss", n, level))
		}
	}
	if r.Partial || r.Count(Unknown) > 0 {
		parts = append(parts, "not everything could be checked")
	}
	if len(parts) == 0 {
		return "no problems found"
	}
	return strings.Join(parts, ", ")
}

// Print writes the report as a table, with the problems at the end.
func (r Report) Print(w io.Writer) error {
	t := printable.NewTable(w)
	for _, level := range []Level{Good, Note, Unknown, Warning, Problem} {
		for _, f := range r.Findings {
			if f.Level != level {
				continue
			}
			t.Row(string(f.Level), f.Subject, f.Text)
			for _, line := range f.Details {
				t.Row("", "", "- "+line)
			}
			if f.Cause != "" {
				t.Row("", "", "cause: "+f.Cause)
			}
			for _, log := range f.Logs {
				log.print(t)
			}
			if len(f.Effects) > 0 {
				t.Row("", "", "effects: "+effects(f))
			}
			for _, next := range f.Next {
				t.Row("", "", "→ "+next)
			}
		}
	}
	t.Row()
	t.Row(fmt.Sprintf("%s on %s: %s", r.Time.Format(time.RFC3339), r.Node, r.Summary()))
	return t.Flush()
}

// effects returns the first effects of a finding on one line.
func effects(f Finding) string {
	const most = 3
	var texts []string
	for _, effect := range f.Effects[:min(most, len(f.Effects))] {
		texts = append(texts, effect.Text)
	}
	if more := len(f.Effects) - most; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, "; ")
}

// groups merges findings that differ only in the object.
type groups struct {
	keys  []string
	byKey map[string][]Finding
}

func (g *groups) add(key string, f Finding) {
	if g.byKey == nil {
		g.byKey = map[string][]Finding{}
	}
	if !slices.Contains(g.keys, key) {
		g.keys = append(g.keys, key)
	}
	g.byKey[key] = append(g.byKey[key], f)
}

// maxGroups limits the findings of one subject.
const maxGroups = 15

// findings returns the first finding of each group. Problems come first, so that the limit hides warnings.
func (g *groups) findings() []Finding {
	var list []Finding
	rank := func(key string) int { return slices.Index([]Level{Warning, Problem}, g.byKey[key][0].Level) }
	slices.SortStableFunc(g.keys, func(a, b string) int { return rank(b) - rank(a) })
	for i, key := range g.keys {
		group := g.byKey[key]
		if i == maxGroups {
			list = append(list, Finding{Level: group[0].Level, Subject: group[0].Subject, Text: fmt.Sprintf("and %d more kinds of problems", len(g.keys)-i)})
			break
		}
		f := group[0]
		var names []string
		for _, other := range group[1:] {
			f.facts = append(f.facts, other.facts...)
			if other.name != f.name && !slices.Contains(names, other.name) {
				names = append(names, other.name)
			}
		}
		if len(names) > 0 {
			f.Details = append(f.Details, "also "+firstNames(names))
		}
		if others := len(group) - 1; others > 0 {
			f.Text += fmt.Sprintf(", and %d more like this", others)
		}
		list = append(list, f)
	}
	return list
}
