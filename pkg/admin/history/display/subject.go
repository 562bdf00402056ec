package display

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// Subject is a site, a Service, a node, a workload or a claim.
type Subject struct {
	period.Thing
	Kind     period.Kind `json:"kind"`
	Title    string      `json:"title"`
	Subtitle string      `json:"subtitle"`
	// Minor is set for those that a short list leaves out.
	Minor bool `json:"minor,omitempty"`
	// Figures have the same labels for all subjects of a kind.
	Figures []Figure `json:"figures"`
	// Charts is not empty. A list shows the first one.
	Charts []Chart `json:"charts"`
	Disks  []Disk  `json:"disks,omitempty"`
}

// Figure is a formatted value.
type Figure struct {
	Label string `json:"label"`
	Value string `json:"value"`
}

// Chart has series of one unit.
type Chart struct {
	Title string `json:"title"`
	Unit  Unit   `json:"unit"`
	// Capacity is the highest possible value, or 0 if there is none.
	Capacity float64 `json:"capacity,omitempty"`
	Lines    []Line  `json:"lines"`
}

// Line is a series of a chart.
type Line struct {
	Label  string        `json:"label"`
	Values period.Series `json:"values"`
	// Bad is set if the line counts failures.
	Bad bool `json:"bad,omitempty"`
}

// Recorded returns the values of a line without its gaps.
func (l Line) Recorded() []float64 { return slices.DeleteFunc(slices.Clone(l.Values), period.IsGap) }

func chartOf(title string, unit Unit, capacity float64, values period.Series) Chart {
	return Chart{Title: title, Unit: unit, Capacity: capacity, Lines: []Line{{Label: title, Values: values}}}
}

// shortList is the length of a short list, unless more subjects have trouble.
const shortList = 10

// subjectOf returns a subject with a title such as shop/web, and a subtitle such as Deployment.
func subjectOf(kind period.Kind, thing period.Thing) Subject {
	s := Subject{Thing: thing, Kind: kind, Title: thing.Name}
	if strings.Count(thing.Name, "/") == 2 {
		s.Subtitle, s.Title, _ = strings.Cut(thing.Name, "/")
	}
	return s
}

// trouble is 0 for a thing that is ready or gone, and the higher the worse its state is.
func trouble(thing period.Thing) int {
	return 1 + slices.Index([]period.State{period.Unknown, period.Starting, period.Slow, period.Degraded, period.Failing}, thing.State)
}
