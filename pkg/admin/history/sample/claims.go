package sample

import (
	"math"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func (p *pass) addClaims() {
	statuses := map[string]volumelist.Status{}
	for _, s := range p.Volumes.List {
		statuses[s.Claim] = s
	}
	for k, t := range p.things {
		if k.Kind == period.KindClaim {
			p.addClaim(t, p.cells[k], statuses[k.Name])
		}
	}
	for _, server := range p.Machines.Servers() { // an agent is trusted only about itself
		for _, problem := range server.Report.Problems {
			if problem.Code == health.VolumeFailedOver {
				p.addFailover(problem)
			}
		}
	}
}

func (p *pass) addClaim(t period.Thing, cell *record.Cell, s volumelist.Status) {
	c := period.Claim{Thing: t, Node: s.Node}
	if _, static := s.Static(); static && s.Used >= 0 { // only its backups measure it
		cell.Size = kibibytes(s.Used)
	}
	if s.Standby != nil && !s.Standby.Current.IsZero() {
		cell.Lag = uint64(max(math.Ceil(p.Now.Sub(s.Standby.Current).Seconds()), 1))
	}
	if s.Last != nil {
		e := period.Event{Time: s.Last.Time, Type: period.EventBackup, Kind: period.KindClaim, Name: t.Name, Text: "was backed up"}
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Aspect: "last", Value: e.Time.UTC().String(), Notable: true})
	}
	p.Present.Claims = append(p.Present.Claims, c)
}

func (p *pass) addFailover(problem health.Problem) {
	e := period.Event{Time: problem.Since, Type: period.EventFailover, Kind: period.KindClaim, Name: problem.Object, Severity: period.Warning}
	e.Text = strings.TrimPrefix(problem.Cause, "claim "+problem.Object+" ")
	p.Facts = append(p.Facts, timeline.Fact{Event: e, Value: e.Text, Notable: true})
}
