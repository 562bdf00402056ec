package terminal

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const minuteLayout = "2006-01-02 15:04"

// Style says how to print a view.
type Style struct {
	Unicode bool
	// Wide lists all things, and each recorded event.
	Wide bool
	Zone *time.Location
}

// screen is the output for one view.
type screen struct {
	Style
	sheet display.Sheet
	out   *tabwriter.Writer
}

// Print writes the view of a query: all charts of the things that it names, or else tables.
func Print(w io.Writer, q period.Query, v period.View, style Style) error {
	s := screen{Style: style, sheet: display.Of(v), out: tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)}
	s.heading()
	lists := [][]display.Subject{s.sheet.Sites, s.sheet.Services, s.sheet.Nodes, s.sheet.Workloads, s.sheet.Claims}
	switch {
	case q.Name != "":
		for _, subject := range slices.Concat(lists...) {
			s.details(subject)
		}
	case q.Kind != "":
		s.table(slices.Concat(lists...), true)
	default:
		s.present()
		for _, list := range lists {
			s.table(list, s.Wide)
		}
	}
	s.timeline()
	return s.out.Flush()
}

// row prints cells that are aligned with those of the rows next to it. All text passes through it.
func (s screen) row(cells ...string) {
	var safe []string
	for _, cell := range cells {
		cell = printable.Text(oneLine.Replace(cell))
		if !s.Unicode {
			cell = ascii(cell)
		}
		safe = append(safe, cell)
	}
	fmt.Fprintln(s.out, strings.Join(safe, "\t"))
}

var oneLine = strings.NewReplacer("\n", " ", "\t", " ")

func ascii(text string) string {
	var out strings.Builder
	for _, r := range strings.ReplaceAll(text, "…", "...") {
		if r > unicode.MaxASCII {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

func (s screen) minute(t time.Time) string { return t.In(s.Zone).Format(minuteLayout) }

func (s screen) heading() {
	step := display.Seconds.Format(float64(s.sheet.StepSeconds))
	s.row(fmt.Sprintf("%s to %s, in steps of %s", s.minute(s.sheet.From), s.sheet.To.In(s.Zone).Format(minuteLayout+" MST"), step))
	for _, note := range s.sheet.Notes {
		s.row("note: " + note)
	}
}

// present prints the state at the newest record.
func (s screen) present() {
	now := s.sheet.Now
	if now == nil {
		s.row("now: " + strings.ToLower(s.sheet.Headline.Title) + "; " + s.sheet.Headline.Text)
		return
	}
	s.row("now: " + now.Conclusion)
	for _, c := range s.sheet.Attention {
		s.row("", string(c.Severity), c.Text)
	}
	s.row(strings.TrimSuffix("backups: "+sentence(s.sheet.Backups)+"; "+now.Backups.Risk, "; "))
	for _, line := range s.sheet.Updates {
		s.row("updates: " + line)
	}
}

func sentence(figures []display.Figure) string {
	var parts []string
	for _, f := range figures {
		parts = append(parts, f.Label+" "+f.Value)
	}
	return strings.Join(parts, ", ")
}
