package terminal

import (
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// maxEvents keeps a long timeline from pushing the tables out of sight.
const maxEvents = 60

// timeline prints the incidents, the other events and the gaps, oldest first. The wide style prints each
// recorded event instead of the incidents.
func (s screen) timeline() {
	entries := slices.Clone(s.sheet.Timeline)
	if s.Wide {
		entries = slices.Clone(s.sheet.Events)
	}
	for _, gap := range s.sheet.Gaps {
		text := display.Statement{Severity: period.Info, Text: "no records"}
		entries = append(entries, display.Entry{Statement: text, Time: gap.From, End: gap.To, Type: "gap"})
	}
	slices.SortStableFunc(entries, func(a, b display.Entry) int { return a.Time.Compare(b.Time) })
	s.row()
	count := len(entries)
	if count == 0 {
		s.row("no events in this period")
		return
	}
	if !s.Wide {
		entries = shorten(entries)
	}
	s.row("TIME", "UNTIL", "LEVEL", "TYPE", "EVENT")
	for _, e := range entries {
		s.row(s.minute(e.Time), s.until(e), string(e.Severity), string(e.Type), e.Text)
	}
	if len(entries) < count {
		s.row(fmt.Sprintf("and %d more: add -o wide", count-len(entries)))
	}
}

// until returns the end of an entry, with the date only if the entry began on another day.
func (s screen) until(e display.Entry) string {
	day := func(t time.Time) string { return t.In(s.Zone).Format(time.DateOnly) }
	switch {
	case e.Ongoing:
		return "now"
	case e.End.IsZero() && e.Type == display.Incident:
		return "unknown"
	case e.End.IsZero():
		return "-"
	case day(e.End) == day(e.Time):
		return e.End.In(s.Zone).Format("15:04")
	}
	return s.minute(e.End)
}

// shorten leaves maxEvents. It drops the oldest routine events first, and then the oldest of all.
func shorten(entries []display.Entry) (kept []display.Entry) {
	excess := max(0, len(entries)-maxEvents)
	for _, e := range entries {
		frequent := e.Type == period.EventBackup || e.Type == period.EventRollout
		if excess > 0 && frequent && e.Severity == period.Info {
			excess--
			continue
		}
		kept = append(kept, e)
	}
	return kept[excess:]
}
