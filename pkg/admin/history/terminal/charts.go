package terminal

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// spark returns a chart with a character for each step, and a blank for a gap. Only zero has the lowest
// character and only the top the highest, so that one failure or a short outage is visible.
func (s screen) spark(line display.Line, capacity float64) string {
	levels := []rune("_.:-=+*#")
	if s.Unicode {
		levels = []rune("▁▂▃▄▅▆▇█")
	}
	top := slices.Max(append(line.Recorded(), capacity))
	var chart []rune
	for _, value := range line.Values {
		switch {
		case period.IsGap(value):
			chart = append(chart, ' ')
		case value <= 0:
			chart = append(chart, levels[0])
		case value >= top:
			chart = append(chart, levels[len(levels)-1])
		default:
			chart = append(chart, levels[int(math.Ceil(value/top*float64(len(levels)-2)))])
		}
	}
	return s.framed(string(chart))
}

func (s screen) framed(chart string) string { return fmt.Sprintf("|%-*s|", s.sheet.Points, chart) }

// mark returns the character of a state.
func (s screen) mark(state period.State) string {
	switch state {
	case "":
		return " "
	case period.Ready:
		if s.Unicode {
			return "─"
		}
		return "-"
	case period.Starting:
		return ">"
	case period.Slow:
		return "s"
	case period.Degraded:
		return "!"
	case period.Failing:
		return "X"
	}
	return "?"
}

func (s screen) strip(states []period.State) string {
	var chart strings.Builder
	for _, state := range states {
		chart.WriteString(s.mark(state))
	}
	return s.framed(chart.String())
}

// legend explains the marks in the strips of some subjects.
func (s screen) legend(subjects ...display.Subject) string {
	var parts []string
	for _, state := range []period.State{period.Ready, period.Starting, period.Slow, period.Degraded, period.Failing, period.Unknown} {
		if slices.ContainsFunc(subjects, func(subject display.Subject) bool { return slices.Contains(subject.States, state) }) {
			parts = append(parts, s.mark(state)+" "+string(state))
		}
	}
	return "(" + strings.Join(append(parts, "blank: no records"), ", ") + ")"
}

// axis returns times for the line below a chart. Each begins below its step.
func (s screen) axis() string {
	const distance = 12
	step := time.Duration(s.sheet.StepSeconds) * time.Second
	layout := "15:04"
	if step > time.Hour {
		layout = "01-02 15h"
	}
	var labels strings.Builder
	for i := 0; i < s.sheet.Points; i += distance {
		fmt.Fprintf(&labels, "%-*s", distance, s.sheet.From.Add(time.Duration(i)*step).In(s.Zone).Format(layout))
	}
	return " " + strings.TrimSpace(labels.String())
}
