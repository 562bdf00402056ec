package terminal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// table prints a row for each subject of one kind. Unless all is set, it only counts the minor ones.
func (s screen) table(list []display.Subject, all bool) {
	if len(list) == 0 {
		return
	}
	kind := list[0].Kind
	shown := slices.DeleteFunc(slices.Clone(list), func(subject display.Subject) bool { return subject.Minor && !all })
	s.row()
	for i, subject := range shown {
		var headings, cells []string
		for _, f := range s.columns(subject) {
			headings = append(headings, strings.ToUpper(f.Label))
			cells = append(cells, f.Value)
		}
		if i == 0 {
			s.row(headings...)
		}
		s.row(cells...)
	}
	if len(shown) < len(list) {
		s.row(fmt.Sprintf("and %d more: kelp history %ss", len(list)-len(shown), kind))
	}
	if showsStates(kind) {
		s.row(s.legend(shown...))
	}
	for _, subject := range shown {
		s.disks(subject, all)
	}
}

// showsStates reports whether the table of a kind has the states of the period instead of a chart.
func showsStates(kind period.Kind) bool { return kind == period.KindSite || kind == period.KindService }

func (s screen) columns(subject display.Subject) []display.Figure {
	first := subject.Charts[0]
	chart := display.Figure{Label: first.Title, Value: s.spark(first.Lines[0], first.Capacity)}
	if showsStates(subject.Kind) {
		chart = display.Figure{Label: "state over time", Value: s.strip(subject.States)}
	}
	name := display.Figure{Label: string(subject.Kind), Value: subject.Title}
	if s.Wide {
		name.Value = subject.Name
	}
	state := display.Figure{Label: "now", Value: cmp.Or(string(subject.State), "-")}
	return slices.Concat([]display.Figure{name, state}, subject.Figures, []display.Figure{chart})
}

// details prints all charts of a subject.
func (s screen) details(subject display.Subject) {
	s.row()
	s.row(strings.TrimSuffix(fmt.Sprintf("%s %s: %s", subject.Kind, subject.Title, subject.Subtitle), ": "))
	if subject.State != "" {
		s.row(strings.TrimSuffix(fmt.Sprintf("now %s: %s", subject.State, subject.Cause), ": "))
	}
	s.row(sentence(subject.Figures))
	s.row()
	for _, chart := range subject.Charts {
		for _, line := range chart.Lines {
			extent := "no records"
			if values := line.Recorded(); len(values) > 0 {
				extent = chart.Unit.Format(slices.Min(values)) + " to " + chart.Unit.Format(slices.Max(values))
			}
			s.row(line.Label, s.spark(line, chart.Capacity), extent)
		}
	}
	s.row("state", s.strip(subject.States))
	s.row("", s.axis())
	s.row("", s.legend(subject))
	s.disks(subject, true)
}

// disks prints what fills the disks of a node: all kinds of files, or the largest.
func (s screen) disks(node display.Subject, all bool) {
	const largest = 5
	for _, d := range node.Disks {
		s.row()
		title := fmt.Sprintf("disk %s of %s: %s", d.Dir, node.Title, d.Use)
		if len(d.Contents) > 0 {
			title += "; contents at " + s.minute(d.Counted)
		}
		s.row(title)
		if d.Forecast != "" {
			s.row("", d.Forecast)
		}
		for i, c := range d.Contents {
			if i == largest && !all {
				s.row("", fmt.Sprintf("and %d more: kelp history nodes", len(d.Contents)-i))
				break
			}
			s.row("", c.Label, strings.TrimRight(fmt.Sprintf("%8s  %s", c.Value, c.Largest), " "))
		}
	}
}
