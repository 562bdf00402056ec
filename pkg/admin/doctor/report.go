package doctor

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Report contains the findings, causes before their effects.
type Report struct {
	Node     string            `json:"node"`
	Time     time.Time         `json:"time"`
	Findings []finding.Finding `json:"answers"`
	// Partial is set if the user may see only a part of the cluster. Node is then the URL of the API.
	Partial bool `json:"partial,omitempty"`
}

// Count returns the number of findings of a level.
func (r Report) Count(level finding.Level) int {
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
	for _, level := range []finding.Level{finding.Problem, finding.Warning} {
		switch n := r.Count(level); n {
		case 0:
		case 1:
			parts = append(parts, "1 "+string(level))
		default:
			parts = append(parts, fmt.Sprintf("%d %ss", n, level))
		}
	}
	if r.Partial || r.Count(finding.Unknown) > 0 {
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
	for _, level := range []finding.Level{finding.Good, finding.Note, finding.Unknown, finding.Warning, finding.Problem} {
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
				printLog(t, log)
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
func effects(f finding.Finding) string {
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
