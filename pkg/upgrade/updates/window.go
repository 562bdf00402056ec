package updates

import (
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/config"
)

const (
	windowLength = 3 * time.Hour
	// leastRest is how much of a window must be left for a request to begin.
	leastRest = time.Hour
)

// window has the start of the one that is open, or zero, and that of the next one.
type window struct{ opened, next time.Time }

// windowAt uses the time zone of now, unless the schedule names one.
func windowAt(settings config.Updates, now time.Time) (w window) {
	schedule, err := settings.Schedule()
	if err != nil {
		return w // only a valid configuration gets here
	}
	w.next = nextStart(schedule, now.Add(-windowLength))
	for !w.next.IsZero() && !w.next.After(now) {
		w.opened = w.next
		w.next = nextStart(schedule, w.opened)
	}
	return w
}

// nextStart follows the clock on the wall. The library would skip a start in the hour that daylight saving
// time omits, and have two in the hour that it repeats. It returns zero if there is none.
func nextStart(schedule cron.SpecSchedule, after time.Time) time.Time {
	zone := schedule.Location
	if zone == time.Local {
		zone = after.Location()
	}
	schedule.Location = time.UTC
	for wall := schedule.Next(sameOnWall(after.In(zone), time.UTC).Add(-time.Hour)); !wall.IsZero(); wall = schedule.Next(wall) {
		start := sameOnWall(wall, zone)
		if early := wall.Sub(sameOnWall(start, time.UTC)); early > 0 { // an omitted time counts as the one after it
			start = start.Add(early)
		}
		if start.After(after) {
			return start
		}
	}
	return time.Time{}
}

func sameOnWall(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, zone)
}

func (w window) end() time.Time { return w.opened.Add(windowLength) }

// hasRoom reports whether a request can begin or continue now.
func (w window) hasRoom(now time.Time) bool {
	return !w.opened.IsZero() && w.end().Sub(now) >= leastRest
}
