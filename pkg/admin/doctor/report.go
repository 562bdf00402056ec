package doctor

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Report contains the findings, causes before their effects.
type Report struct {
	Node     string        `json:"node"`
	Time     time.Time     `json:"time"`
	Findings []issue.Issue `json:"answers"`
	// Concerns is what the verdicts say in the last line of the status, or "" if all is well.
	Concerns string `json:"concerns,omitempty"`
	// Partial is set if the user may see only a part of the cluster. Node is then the URL of the API.
	Partial bool `json:"partial,omitempty"`
}

// Count returns the number of findings of a level.
func (r Report) Count(level issue.Level) int {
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
	for _, level := range []issue.Level{issue.Problem, issue.Warning} {
		switch n := r.Count(level); n {
		case 0:
		case 1:
			parts = append(parts, "1 "+string(level))
		default:
			parts = append(parts, fmt.Sprintf("%d %ss", n, level))
		}
	}
	if r.Partial || r.Count(issue.Unknown) > 0 {
		parts = append(parts, "not everything could be checked")
	}
	if len(parts) == 0 {
		return "no problems found"
	}
	return strings.Join(parts, ", ")
}

// Print writes the report as a table: the problems first, and what is good in one line.
func (r Report) Print(w io.Writer) error {
	t := printable.NewTable(w)
	for _, level := range []issue.Level{issue.Problem, issue.Warning, issue.Unknown, issue.Note} {
		for _, f := range r.withFewChanges() {
			if shownLevel(f) == level {
				printFinding(t, level, f)
			}
		}
	}
	if subjects := r.goodSubjects(); len(subjects) > 0 {
		t.Row(string(issue.Good), strings.Join(subjects, ", "))
	}
	t.Row()
	t.Row(fmt.Sprintf("%s on %s: %s", r.Time.Format(time.RFC3339), r.Node, r.lastLine()))
	return t.Flush()
}

// withFewChanges returns the findings with only the first notes about changes. The last of these counts the others.
func (r Report) withFewChanges() (list []issue.Issue) {
	const most = 3
	count := 0
	last := 0
	for _, f := range r.Findings {
		if f.Subject == issue.SubjectChanges {
			count++
			if count > most {
				continue
			}
			last = len(list)
		}
		list = append(list, f)
	}
	if count > most {
		list[last].Next = []string{fmt.Sprintf("to see the changes in all %d namespaces: kelp doctor -o yaml", count)}
	}
	return list
}

// lastLine counts the findings of this machine, and adds what all servers say about the cluster.
func (r Report) lastLine() string {
	if r.Concerns == "" {
		return r.Summary()
	}
	if r.Count(issue.Problem)+r.Count(issue.Warning) == 0 {
		return r.Concerns
	}
	return r.Summary() + "; " + r.Concerns
}

// shownLevel makes a note of the settings of a proxy, which can explain problems.
func shownLevel(f issue.Issue) issue.Level {
	if f.Level == issue.Good && f.Subject == preflight.ProxyCheck {
		return issue.Note
	}
	return f.Level
}

// goodSubjects returns the subjects that have a good finding, and none that puts it in doubt.
func (r Report) goodSubjects() (subjects []string) {
	doubted := map[string]bool{}
	for _, f := range r.Findings {
		for _, each := range append([]issue.Issue{f}, f.Effects...) {
			if each.NeedsAttention() || each.Level == issue.Unknown {
				doubted[each.Subject] = true
			}
		}
	}
	for _, f := range r.Findings {
		if shownLevel(f) == issue.Good && !doubted[f.Subject] && !slices.Contains(subjects, f.Subject) {
			subjects = append(subjects, f.Subject)
		}
	}
	return subjects
}

func printFinding(t printable.Table, level issue.Level, f issue.Issue) {
	t.Row(string(level), f.Subject, f.Text)
	for _, line := range f.Details {
		t.Row("", "", "- "+line)
	}
	if f.Cause != "" {
		t.Row("", "", "cause: "+f.Cause)
	}
	if f.Since != "" {
		t.Row("", "", string(f.Relation)+": "+f.Since)
	}
	for _, log := range f.Logs {
		printLog(t, log)
	}
	if len(f.Effects) > 0 {
		t.Row("", "", "effects: "+effects(f))
	}
	for _, next := range f.Next {
		t.Row("", "", "→ "+next)
	}
}

// effects returns the first effects of a finding on one line.
func effects(f issue.Issue) string {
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
