package gate

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// showsOutage reports whether the gateway itself shows that a site fails. The old version judges for the record,
// and the new version afterwards. So a verdict that rests only on the judge's reasoning may be news about an old
// fault, and must not condemn an upgrade.
func showsOutage(e observe.Evidence, id string, w objects.Website) bool {
	isRejected := slices.ContainsFunc(e.Cluster.Routes, func(p objects.RouteProblem) bool { return sites.ID(routing.Report(p)) == id })
	if isRejected || w.NoListener || e.Traffic.Outcomes[id].SiteFails() {
		return true
	}
	serves := func(to objects.Endpoint) bool { return to.Ready && to.Port != 0 && !e.Traffic.Refused[to] }
	for _, b := range w.Backends {
		if !slices.ContainsFunc(b.Endpoints, serves) {
			return true
		}
	}
	return false
}
