package alerts

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestBootDelaysOnlyTheAlertsThatItExplains(t *testing.T) {
	t.Parallel()
	const never = 100
	for name, c := range map[string]struct {
		code          health.Code
		machine       string
		starts        uint64
		ready, alerts int // in which minute
	}{
		"a slow boot":           {health.ComponentNotReady, "one", 1, 2, 3},
		"of an agent":           {health.ComponentNotReady, "agent", 1, 2, 3},
		"with a site":           {issue.SiteDown, "one", 1, 2, 3},
		"a boot without an end": {health.ComponentNotReady, "one", 1, never, 6},
		"kelp keeps restarting": {health.ComponentNotReady, "one", 2, never, 1},
		"a failing disk":        {health.DiskFailing, "one", 1, never, 1},
		"another machine boots": {issue.SiteDown, "agent", 1, never, 1},
	} {
		s := newStory(t, config.AlertText)
		state := supervisor.Snapshot{Started: s.now}
		for minute := range c.alerts + 1 {
			if minute == c.ready {
				state.ReadyAfter = (time.Duration(minute) * time.Minute).Seconds()
			}
			o := observation{self: "one"}
			o.machines.List = []observe.Machine{{Name: c.machine, Report: observe.Report{Booting: observe.IsBooting(state, c.starts, s.now)}}}
			o.survey.Alerts = raised(c.machine, []health.Problem{{Code: c.code}})
			s.minute(o)
			if sent := len(s.received) > 0; sent != (minute == c.alerts) {
				t.Errorf("%s: in minute %d, an alert was sent: %t", name, minute, sent)
			}
		}
	}
}
