package status

import (
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// AddSettings adds when the next backup is due, and whether alerts are set up. Only a server knows that.
func (c *Cluster) AddSettings(cfg config.Config, process supervisor.Snapshot, now time.Time) {
	for _, component := range process.Components {
		if component.Name == names.Alerts && component.State == supervisor.Ready {
			c.Alerts = new(component.Note != supervisor.DisabledNote)
			c.alertsNote = component.Note
		}
	}
	if c.Datastore.Kind == "" || c.Problem != "" || cfg.Snapshots.Disable {
		return
	}
	if schedule, err := cron.ParseStandard(cfg.Snapshots.Schedule); err == nil { // the configuration has no invalid one
		c.Snapshots.Next = c.Snapshots.nextBy(schedule, time.Duration(cfg.Snapshots.Jitter), process.Started, now)
	}
}

// savingTime is how long after its random delay a scheduled snapshot may take to appear in the list.
const savingTime = time.Minute

// nextBy returns the scheduled time of the next snapshot. That time is in the past while the snapshot waits
// for its random delay.
func (s Snapshots) nextBy(schedule cron.Schedule, jitter time.Duration, started, now time.Time) time.Time {
	after := s.lastScheduled
	if after.IsZero() { // the first snapshot does not make up for a time before the start of kelp
		after = started
	}
	if earliest := now.Add(-jitter - savingTime); after.Before(earliest) {
		after = earliest
	}
	if after.After(now) { // by a wrong clock
		after = now
	}
	return schedule.Next(after.In(now.Location()))
}

func (c Cluster) printAlerts(t printable.Table) {
	switch {
	case c.Alerts == nil, c.Drill != nil:
	case !*c.Alerts:
		t.Row("alerts", "not set up: see kelp alert --help")
	case c.alertsNote != "":
		t.Row("alerts", "set up, but "+c.alertsNote+": see kelp alert --help")
	default:
		t.Row("alerts", "set up; to try them: kelp alert test")
	}
}
