package periodtest

import (
	"math"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// Broken returns a view with a gap, a silent server and a disk that fills. The site of the namespace wiki
// has failed for the last twelfth of the period, and that of blog is slow.
func Broken(q period.Query) period.View {
	v := Healthy(q, 4)
	start := v.Points - v.Points/12
	slow := &v.Sites[1]
	slow.State = period.Slow
	down := &v.Sites[2]
	down.State = period.Failing
	down.Cause = "32 of its last 32 requests failed with the status 500"
	down.Total.Availability = new(90.91)
	for i := start; i < v.Points; i++ {
		slow.States[i] = period.Slow
		slow.P95[i] *= 6
		down.States[i] = period.Failing
		down.Availability[i] = 0
		down.Failures[i] = down.Requests[i]
		down.Total.Failures += int64(down.Requests[i])
		down.Total.DownSeconds += int64(v.StepSeconds)
	}
	v.Nodes[0].State = period.Degraded
	v.Nodes[0].Disks[0].Forecast = &period.Forecast{Full: v.To.Add(96 * time.Hour), BytesPerDay: 5 * gib, Grows: "claim shop/data"}
	v.Missing = []period.Missing{{Server: "server-3", Cause: "it does not respond"}}
	v.Now.Well = false
	v.Now.Conclusion = "needs attention: 1 site failing; run kelp doctor"
	v.Now.Backups.Risk = "the snapshots are only on server-1"
	v.Now.Attention = []period.Concern{
		{Kind: period.KindSite, Name: down.Name, Severity: period.Error, Text: down.Cause, Remedy: "kelp doctor"},
		{Kind: period.KindNode, Name: "server-1", Severity: period.Warning, Text: "its disk will be full in 4 days"},
	}
	v.Events = append(v.Events,
		period.Event{Time: v.Time(v.Points / 3), Type: period.EventReboot, Kind: period.KindNode, Name: "server-1", Severity: period.Warning, Text: "rebooted"},
		period.Event{Time: v.Time(v.Points / 2), Type: period.EventRollout, Kind: period.KindWorkload, Name: "Deployment/shop/web", Severity: period.Info, Text: "revision 3"},
		period.Event{Time: v.Time(start - 1), Type: period.EventRollout, Kind: period.KindWorkload, Name: "Deployment/wiki/web", Severity: period.Info, Text: "revision 7"})
	outage := period.Incident{Type: period.EventVerdict, Kind: period.KindSite, Name: down.Name, Severity: period.Error, State: period.Failing}
	outage.Start = v.Time(start)
	outage.Summary = down.Cause
	v.Incidents = []period.Incident{outage}
	v.Events = append(v.Events, outage.Events()...)
	slices.SortStableFunc(v.Events, func(a, b period.Event) int { return a.Time.Compare(b.Time) })
	addGap(&v, v.Points/4, v.Points/3)
	return v
}

func addGap(v *period.View, from, to int) {
	v.Gaps = []period.Span{{From: v.Time(from), To: v.Time(to)}}
	erase := func(thing period.Thing, all ...period.Series) {
		clear(thing.States[from:to])
		for _, series := range all {
			copy(series[from:], slices.Repeat(period.Series{math.NaN()}, to-from))
		}
	}
	for _, s := range v.Sites {
		erase(s.Thing, s.Availability, s.Requests, s.Failures, s.Median, s.P95)
	}
	for _, s := range v.Services {
		erase(s.Thing, s.Availability)
	}
	for _, w := range v.Workloads {
		erase(w.Thing, w.CPU, w.Memory, w.Restarts)
	}
	for _, n := range v.Nodes {
		erase(n.Thing, n.CPU, n.Memory, n.Disks[0].Used)
	}
	for _, c := range v.Claims {
		erase(c.Thing, c.Size, c.Lag)
	}
}

// WithText returns a view that has a text wherever a user or a node can write one.
func WithText(q period.Query, text string) period.View {
	v := Healthy(q, 1)
	for _, thing := range []*period.Thing{&v.Sites[0].Thing, &v.Services[0].Thing, &v.Nodes[0].Thing, &v.Workloads[0].Thing, &v.Claims[0].Thing} {
		thing.Name = text
		thing.Cause = text
	}
	v.Server = text
	v.Sites[0].Hosts = []string{text}
	v.Claims[0].Node = text
	v.Nodes[0].Version = text
	disk := &v.Nodes[0].Disks[0]
	disk.Dir = text
	disk.Contents = []period.Share{{Name: text, Largest: []period.Share{{Name: text, Bytes: gib}}}}
	disk.Forecast = &period.Forecast{Full: v.To, Grows: text}
	v.Missing = []period.Missing{{Server: text, Cause: text}}
	v.Now.Conclusion = text
	v.Now.Backups.Risk = text
	v.Now.Attention = []period.Concern{{Kind: period.KindSite, Name: text, Severity: period.Error, Text: text, Remedy: text}}
	v.Events = []period.Event{{Time: v.Time(1), Type: period.EventAlert, Kind: period.KindSite, Name: text, Severity: period.Error, Text: text}}
	return v
}
