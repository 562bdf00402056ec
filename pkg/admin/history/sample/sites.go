package sample

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/sites"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
)

// addSites adds the requests of this minute, and late samples for those of earlier ones.
func (p *pass) addSites() {
	if p.FewVisits {
		p.after.few = p.before.few + 1
	}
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
		cells := p.cells
		if minute != p.Minute {
			cells = record.Cells{}
			p.Samples = append(p.Samples, record.Sample{Minute: minute, Cells: cells, Late: true})
		}
		for site, counts := range p.Visits[minute] {
			k := keyOf(period.KindSite, site)
			if _, exists := p.things[k]; exists { // a gateway cannot make one up
				count(cells.Of(k), counts)
			}
		}
		p.omitUnproven(cells)
	}
	p.omitUnproven(p.cells)
	p.omitUnwatched(firstStart(evidence.ReadyGateways(p.Cluster)))
}

// unprovenMinutes is how long few gateways prove only failures. Then they stand for all, because the
// availability of a period would otherwise consist of its bad minutes.
const unprovenMinutes = 15

// omitUnproven keeps a minute without known failures from counting as available, if too few gateways say so.
func (p *pass) omitUnproven(cells record.Cells) {
	if !p.FewVisits || p.after.few > unprovenMinutes {
		return
	}
	for _, c := range cells {
		if c.DownMillis == 0 {
			c.Seconds = 0
		}
	}
}

// firstStart returns since when one of some pods runs, or zero.
func firstStart(pods []*corev1.Pod) (first time.Time) {
	for _, o := range pods {
		for _, c := range o.Status.ContainerStatuses {
			if c.State.Running == nil {
				continue
			}
			if at := c.State.Running.StartedAt.Time; first.IsZero() || at.Before(first) {
				first = at
			}
		}
	}
	return first
}

// omitUnwatched keeps the part of this minute before the start of the gateways, as in a quick reboot, from
// counting as available.
func (p *pass) omitUnwatched(began time.Time) {
	unwatched := began.Sub(p.Minute.Time())
	if unwatched <= 0 || began.After(p.Now) { // a start in the future comes from a wrong clock
		return
	}
	watched := uint64(max(time.Minute-unwatched, 0) / time.Second)
	for _, c := range p.cells {
		c.Seconds = min(c.Seconds, max(watched, (c.DownMillis+999)/1000))
	}
}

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
