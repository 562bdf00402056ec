package store

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// calendar keeps the last snapshot of this many days, weeks and months, in UTC. Only periods with a
// snapshot count, so neither a long outage nor a wrong clock deletes any.
type calendar struct{ Daily, Weekly, Monthly int }

func calendarOf(s config.Snapshots) calendar {
	return calendar{s.KeepDaily, s.KeepWeekly, s.KeepMonthly}
}

// keeps returns the names of the snapshots to keep. In each period, it prefers one with all volumes. The
// list must start with the oldest one.
func (c calendar) keeps(list []Entry) map[string]bool {
	kept := map[string]bool{}
	keep := func(count int, periodOf func(time.Time) string) {
		// Periods with only incomplete snapshots do not displace the others.
		all, complete := map[string]string{}, map[string]string{}
		for _, e := range slices.Backward(list) {
			period := periodOf(e.Created.UTC())
			if all[period] == "" && len(all) < count {
				all[period] = e.Name
			}
			if complete[period] == "" && len(complete) < count && e.isComplete() {
				complete[period] = e.Name
			}
		}
		maps.Copy(all, complete)
		for _, name := range all {
			kept[name] = true
		}
	}
	keep(c.Daily, func(t time.Time) string { return t.Format(time.DateOnly) })
	keep(c.Weekly, func(t time.Time) string { return fmt.Sprint(t.ISOWeek()) })
	keep(c.Monthly, func(t time.Time) string { return t.Format("2006-01") })
	return kept
}
