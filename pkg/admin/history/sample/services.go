package sample

import (
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// addServices lets the verdict of each Service decide about its minute, because kelp counts no connections.
func (p *pass) addServices(list issue.Verdicts) {
	for _, v := range list.Of(issue.Service) {
		k := thingOf(v)
		p.Present.Services = append(p.Present.Services, period.Service{Thing: p.things[k]})
		assume(p.cells[k], p.things[k].State)
	}
}
