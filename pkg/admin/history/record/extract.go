package record

import (
	"context"
	"math/bits"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// How long the history keeps single minutes, and how long the sums of a CoarseStep.
const (
	FineTime   = 49 * time.Hour
	CoarseTime = 35 * 24 * time.Hour
	CoarseStep = 30 * time.Minute
)

// Minute is a number of minutes since 1970.
type Minute int64

// MinuteOf returns the minute that has a time.
func MinuteOf(t time.Time) Minute { return Minute(t.Unix() / 60) }

// Time returns when the minute begins.
func (m Minute) Time() time.Time { return time.Unix(int64(m)*60, 0).UTC() }

// Floor returns the first minute of the step that has this one.
func (m Minute) Floor(step time.Duration) Minute { return m - m%Minute(step/time.Minute) }

// Sample is what was observed about a minute.
type Sample struct {
	Minute Minute
	Cells  Cells
	// Late is set if the server has missed the minute, and has only the requests that gateways remembered.
	// Another server may have recorded it.
	Late bool
}

// Frame is a stored Sample, or the sum of several.
type Frame struct {
	Start Minute `json:"start"`
	Mask  uint32 `json:"mask"` // a bit for each recorded minute from Start
	Late  bool   `json:"late,omitempty"`
	Rows  Rows   `json:"rows"`
}

func (f Frame) minutes(yield func(Minute) bool) {
	for mask := f.Mask; mask != 0; mask &= mask - 1 {
		if !yield(f.Start + Minute(bits.TrailingZeros32(mask))) {
			return
		}
	}
}

// Marks have the last known value of each fact whose change is an event.
type Marks map[string]string

// Selection says what to read from a file.
type Selection struct {
	// From and To select the frames by their start, without To itself.
	From   Minute `json:"from"`
	To     Minute `json:"to"`
	Coarse bool   `json:"coarse,omitempty"`
	// Kinds selects the things. It is empty for all.
	Kinds []period.Kind `json:"kinds,omitempty"`
	// View also selects Events, Incidents, Marks and Present. Resume selects only Marks and Last.
	View   bool `json:"view,omitempty"`
	Resume bool `json:"resume,omitempty"`
}

// Extract is the answer of one server to a Selection.
type Extract struct {
	Things    map[uint64]Key    `json:"things,omitempty"`
	Frames    []Frame           `json:"frames,omitempty"`
	Events    []period.Event    `json:"events,omitempty"`
	Incidents []period.Incident `json:"incidents,omitempty"`
	// Present has Now and the things without their series. Only the leader has it.
	Present *period.View `json:"present,omitempty"`
	Marks   Marks        `json:"marks,omitempty"`
	Last    Minute       `json:"last,omitempty"` // that was recorded
}

// Source reads from all servers. Each one gives an extract or is missing.
type Source func(context.Context, Selection) ([]Extract, []period.Missing)
