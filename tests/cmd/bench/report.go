package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/kelp-project/kelp/tests/internal/results"
)

// benchmarksPage contains the results.
const benchmarksPage = "docs/internals/benchmarks.md"

// Report contains the results of one run. Those of a part that was not measured are nil.
type Report struct {
	Machine string `json:"machine"`
	When    string `json:"when"`
	Quick   bool   `json:"quick,omitempty"`
	// Build is the checksum of the binary under test, and Release is the commit of the earlier release.
	Build   string `json:"build"`
	Release string `json:"release"`
	// Finished lists the parts that a resumed run skips.
	Finished []string `json:"finished,omitempty"`

	Targets Targets           `json:"targets,omitzero"`
	Outages *OutageFigures    `json:"outages,omitempty"`
	Standby *StandbyFigures   `json:"standby,omitempty"`
	Backups []DatabaseBackups `json:"backups,omitempty"`
	History *HistoryFigures   `json:"history,omitempty"`
	Months  []MonthFigures    `json:"months,omitempty"`
	Judge   []JudgeFigures    `json:"judge,omitempty"`
	Scale   []ScaleFigures    `json:"scale,omitempty"`
	Changes []ChangeFigures   `json:"changes,omitempty"`
}

func (r Report) header() string { return fmt.Sprintf("%s, %s\n\n", r.Machine, r.When) }

// publish prints the table of a part, and writes it into its section of the page of benchmarks.
func (r Report) publish(part, table string) error {
	fmt.Println(table)
	if r.Quick {
		return nil
	}
	return results.WriteSection(benchmarksPage, "make bench ONLY="+part, r.header()+table)
}

// write writes the report as JSON.
func (r Report) write(output string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(output), 0o755); err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	if err := os.WriteFile(output, append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	return nil
}

// figure is a row of a table with one column.
type figure struct {
	name, form string
	value      float64
}

// column returns figures of kelp as a Markdown table.
func column(title string, figures []figure) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	_, _ = fmt.Fprintf(w, "| %s\t| kelp\t|\n|---\t|---\t|\n", title)
	for _, f := range figures {
		_, _ = fmt.Fprintf(w, "| %s\t| %s\t|\n", f.name, formatFigure(f.form, f.value))
	}
	_ = w.Flush()
	return text.String()
}

// formatFigure returns a dash for 0, which is the value of a figure that was not measured, and for
// the ratio of two such figures.
func formatFigure(form string, value float64) string {
	if value == 0 || math.IsNaN(value) {
		return "–"
	}
	return fmt.Sprintf(form, value)
}
