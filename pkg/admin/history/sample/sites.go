package sample

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
)

// addSites adds the requests of this minute, and late samples for those of earlier ones.
func (p *pass) addSites() {
	hostNames := map[string][]string{}
	for _, w := range p.Cluster.Websites {
		for _, h := range w.Hosts {
			hostNames[sites.ID(w.Report)] = append(hostNames[sites.ID(w.Report)], h.Name)
			p.Facts = append(p.Facts, timeline.Host(sites.ID(w.Report), h.Name))
		}
	}
	for k, t := range p.things {
		if k.Kind != period.KindSite {
			continue
		}
		p.Present.Sites = append(p.Present.Sites, period.Site{Thing: t, Hosts: hostNames[k.Name]})
		if p.Visits != nil || t.State == period.Failing { // silence does not mean that nobody has visited
			assume(p.cells[k], t.State)
		}
	}
	for _, minute := range slices.Sorted(maps.Keys(p.Visits)) {
		cells := p.cellsOf(minute)
		for site, counts := range p.Visits[minute] {
			k := keyOf(period.KindSite, site)
			if _, exists := p.things[k]; exists { // a gateway cannot make one up
				count(cells.Of(k), counts)
			}
		}
	}
	gateways := observe.ReadyGateways(p.Cluster)
	p.omitUnwatched(p.cells, p.Minute, gateways)
	for _, late := range p.Samples {
		p.omitUnwatched(late.Cells, late.Minute, gateways)
	}
}

// cellsOf returns the cells of this minute, or of the late sample for an earlier minute.
func (p *pass) cellsOf(minute record.Minute) record.Cells {
	if minute == p.Minute {
		return p.cells
	}
	for _, late := range p.Samples {
		if late.Minute == minute {
			return late.Cells
		}
	}
	cells := record.Cells{}
	p.Samples = append(p.Samples, record.Sample{Minute: minute, Cells: cells, Late: true})
	return cells
}

// watchedTime returns for how much of a minute the pods of the gateway ran, on average. The pod that one of them
// has replaced took its requests along, but the other pods have counted theirs.
func (p *pass) watchedTime(minute record.Minute, gateways []*corev1.Pod) time.Duration {
	watched := time.Minute
	for _, pod := range gateways {
		began := lastStart(pod)
		if began.After(minute.Time()) && !began.After(p.Now) { // a start in the future comes from a wrong clock
			watched -= min(began.Sub(minute.Time()), time.Minute) / time.Duration(len(gateways))
		}
	}
	return watched
}

// lastStart returns since when all containers of a pod run, or zero.
func lastStart(pod *corev1.Pod) (last time.Time) {
	for _, c := range pod.Status.ContainerStatuses {
		if c.State.Running != nil && c.State.Running.StartedAt.After(last) {
			last = c.State.Running.StartedAt.Time
		}
	}
	return last
}

// omitUnwatched keeps the part of a minute that the gateways have not reported from counting as available. That
// is the share of the silent pods, and of the pods that had not begun.
func (p *pass) omitUnwatched(cells record.Cells, minute record.Minute, gateways []*corev1.Pod) {
	seconds := uint64(p.watchedTime(minute, gateways).Seconds() * (1 - p.SilentShare))
	for _, c := range cells {
		c.Seconds = min(c.Seconds, max(seconds, secondsDown(c)))
	}
}

func secondsDown(c *record.Cell) uint64 { return (c.DownMillis + 999) / 1000 }

// assume lets the verdict decide about a minute without visitors.
func assume(c *record.Cell, s period.State) {
	if s == period.Unknown || s == period.Starting {
		return
	}
	c.Seconds = 60
	if s == period.Failing {
		c.DownMillis = 60_000
	}
}

// count lets the requests of visitors decide.
func count(c *record.Cell, m *visits.Minute) {
	c.Requests = m.Requests
	c.Failures = m.Failures()
	c.Waits = &m.Waits
	if down, known := m.Down(); known {
		c.Seconds = 60
		c.DownMillis = uint64(down.Milliseconds())
	}
}
