package alerts

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// revisit gets the evidence on which the alert about a site without visitors can end.
func (s *Sender) revisit(ctx context.Context, alerts ledger, v view) {
	err := observe.RevisitSites(ctx, s.Config, v.survey.Gateways, v.revisits(alerts))
	if err != nil { // the alerts stay open, and a silent gateway has a verdict of its own
		log.G(ctx).WithError(err).Debug("failed to visit sites with alerts")
	}
}

// revisits returns the sites with an open alert about failed requests. Their order changes, so that each
// gets its turn if the time does not suffice for all.
func (v view) revisits(alerts ledger) (sites []observe.Revisit) {
	for _, a := range alerts {
		if a.firing() && a.isOfRequests() {
			sites = append(sites, observe.Revisit{Site: a.Object, Host: v.survey.Hosts[a.Object]})
		}
	}
	return sites
}
