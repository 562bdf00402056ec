package sample

import (
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// recentCrash is how long a crash keeps another with the same cause from being an event.
const recentCrash = time.Hour

// addCrashes adds why the containers of a pod have last failed. The verdict does not say that, and the
// pod may be gone when someone asks. A crash loop is one event until its cause changes.
func (p *pass) addCrashes(o pod) {
	for _, c := range slices.Concat(o.Status.InitContainerStatuses, o.Status.ContainerStatuses) {
		last := c.LastTerminationState.Terminated
		if last == nil || last.ExitCode == 0 || p.Now.Sub(last.FinishedAt.Time) > recentCrash {
			continue
		}
		e := period.Event{Time: last.FinishedAt.Time, Type: period.EventCrash, Kind: period.KindWorkload, Name: o.workload.Name, Severity: period.Warning}
		switch {
		case observe.EndedForMemory(last):
			e.Text = "container " + c.Name + " was killed for lack of memory"
		case last.Reason == "Error" && p.things[o.workload].State == period.Failing: // a reboot ends containers, too
			e.Text = fmt.Sprintf("container %s has exited with status %d", c.Name, last.ExitCode)
		default:
			continue
		}
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Aspect: e.Text, Value: "recent", Notable: true})
	}
}
