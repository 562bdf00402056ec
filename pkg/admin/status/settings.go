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
func (c *Cluster) AddSettings(cfg config.Config, components []supervisor.Status, now time.Time) {
	for _, component := range components {
		if component.Name == names.Alerts && component.State == supervisor.Ready {
			c.Alerts = new(component.Note != supervisor.DisabledNote)
			c.alertsNote = component.Note
		}
	}
	if c.Datastore.Kind == "" || c.Problem != "" || cfg.Snapshots.Disable {
		return
	}
	if schedule, err := cron.ParseStandard(cfg.Snapshots.Schedule); err == nil { // the configuration has no invalid one
		c.Snapshots.Next = schedule.Next(now)
	}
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
