package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	gatewayLogs = "kelp kubectl -n " + routing.Namespace + " logs -l app.kubernetes.io/name=gateway --tail=50"
	gatewayPods = "kelp kubectl -n " + routing.Namespace + " describe pods"
)

// gatewayDown is the fact that no pod of the gateway is ready.
const gatewayDown fact = "gateway"

// siteID returns the name of a site in metrics and alerts.
func siteID(r routing.Report) string { return r.Kind + "/" + r.Namespace + "/" + r.Name }

func describeSite(r routing.Report) string {
	return command("kelp", "kubectl", "-n", r.Namespace, "describe", strings.TrimSuffix(strings.ToLower(r.Kind)+"."+r.Group, "."), r.Name)
}

// ofSite returns the finding with the name of a site before its text.
func (f Finding) ofSite(r routing.Report) Finding {
	f.name = r.Kind + " " + r.Namespace + "/" + r.Name
	f.Text = f.name + " " + f.Text
	return f
}

// checkSites reports sites and Services that do not work. Those with the same cause are one finding.
func checkSites(e Evidence) []Finding {
	var found groups
	for _, r := range e.Cluster.Routes {
		if r.IsGateway() {
			found.add(string(gatewayDown), checkRoute(r).shows(gatewayDown))
		}
	}
	for _, s := range judgeSites(e) {
		for _, f := range slices.Concat(s.outages, s.flaws) {
			found.add(f.Cause+f.logsKey(), f)
		}
	}
	backendsOf(e).checkSelectors(&found)
	return found.findings()
}

// checkRoute reports an Ingress or a route whose requests the gateway rejects.
func checkRoute(p objects.RouteProblem) Finding {
	r := routing.Report(p)
	f := problem(subjectServices, "cannot serve some or all requests", strings.Join(r.Problems, "; "), describeSite(r))
	return f.ofSite(r).ofService(r.Namespace)
}

// checkSite returns why requests of a site fail now, and what else is wrong with it.
func (x *backends) checkSite(w objects.Website) (outages, flaws []Finding) {
	recent := x.Traffic.Errors[siteID(w.Report)]
	for _, b := range w.Backends {
		outages = append(outages, x.check(b, recent[routing.BackendUnreachable] > 0)...)
	}
	if w.Failing {
		return outages, nil
	}
	for _, ignored := range w.Problems {
		flaws = append(flaws, warning(subjectServices, "does not work as written", ignored, describeSite(w.Report)))
	}
	if len(outages) > 0 { // they explain what visitors got
		return outages, flaws
	}
	switch f := x.checkOutcomes(w); f.Level {
	case Problem:
		return []Finding{f}, flaws
	case Warning:
		return nil, append(flaws, f)
	}
	if x.failuresAreOver(w) {
		return nil, flaws
	}
	for _, reason := range slices.Sorted(maps.Keys(recent)) {
		over := reason == routing.NoEndpoint || reason == routing.InvalidRoute // the objects would still show these
		if reason.IsFault() && !over {
			text := fmt.Sprintf("failed %d of its requests in the last %.0f minutes", recent[reason], routing.ErrorWindow.Minutes())
			flaws = append(flaws, warning(subjectServices, text, "the gateway reports "+string(reason), gatewayLogs))
		}
	}
	return outages, flaws
}
