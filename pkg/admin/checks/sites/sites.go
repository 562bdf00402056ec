package sites

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	gatewayLogs = "kelp kubectl -n " + routing.Namespace + " logs -l app.kubernetes.io/name=gateway --tail=50"
	gatewayPods = "kelp kubectl -n " + routing.Namespace + " describe pods"
)

func nameOf(r routing.Report) objects.Name {
	return objects.Name{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}
}

// ID returns the name of a site in metrics and alerts.
func ID(r routing.Report) string { return r.Kind + "/" + r.Namespace + "/" + r.Name }

// Describe returns the command that describes an Ingress or a route.
func Describe(r routing.Report) string {
	return suggest.Command("kelp", "kubectl", "-n", r.Namespace, "describe", strings.TrimSuffix(strings.ToLower(r.Kind)+"."+r.Group, "."), r.Name)
}

// Check reports sites and Services that do not work. Those with the same cause are one finding.
func Check(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	for _, r := range e.Cluster.Routes {
		if r.IsGateway() {
			found.Add(string(issue.GatewayDown), checkGatewayPods(r))
		}
	}
	x := backendsOf(e)
	unprinted := x.judgeSites(&found)
	x.checkSelectors(&found)
	var notes issue.Groups
	for _, w := range e.Cluster.Websites {
		for _, f := range append(x.checkSomeFailures(w), x.checkRejections(w)...) {
			notes.Add(causeKey(f), x.hosts.ofSite(f, w.Report))
		}
	}
	return slices.Concat(unprinted, found.Issues(), notes.Issues(), checkSilentGateways(e))
}

// routeFails is the text of the findings about a route whose requests the gateway rejects.
const routeFails = "cannot serve some or all requests"

// checkGatewayPods reports a gateway without a ready pod.
func checkGatewayPods(p objects.RouteProblem) issue.Issue {
	r := routing.Report(p)
	f := issue.NewProblem(issue.SubjectServices, routeFails, strings.Join(r.Problems, "; "), Describe(r))
	f = ofService(hostNames{}.ofSite(f, r), r.Namespace).Shows(issue.GatewayDown)
	return f.On(issue.Cluster, nameOf(r)).Alerting(issue.SiteDown).Makes(issue.Degraded, "")
}

// checkSilentGateways reports that the requests of some pods of the gateway are missing. Those of the others can show
// that a site fails, but not that it works again.
func checkSilentGateways(e observe.Evidence) []issue.Issue {
	t := e.Traffic
	if t.Silent == 0 || t.Unknown() {
		return nil
	}
	text := fmt.Sprintf("the requests of sites were not checked on %d of %d pods of the gateway: %s", t.Silent, t.Asked, observe.RequestCause(t.Err))
	f := issue.Unread("the requests of sites", text, suggest.On(e.Config.Node.Name, "kelp doctor"))
	f.Next = []string{"try again; if the gateway still does not answer, check its pods and their nodes"}
	return []issue.Issue{f, issue.Undecided(issue.SiteDown, "")}
}

// checkRoute returns an outage for each broken reference of a route. Its other problems are then a flaw,
// because they may be harmless. Without a broken reference, they are the outage.
func (x *backends) checkRoute(p objects.RouteProblem) (outages, flaws []issue.Issue) {
	r := routing.Report(p)
	ofRoute := func(f issue.Issue) issue.Issue { return ofService(x.hosts.ofSite(f, r), r.Namespace) }
	var others []string
	for _, problem := range p.Problems {
		breaks := references.Follow(&x.Cluster, references.OfRoute(p, problem))
		if len(breaks) == 0 {
			others = append(others, problem)
		}
		for _, b := range breaks {
			b = b.WithSettings(x.Config)
			f := issue.NewProblem(issue.SubjectServices, routeFails, b.Cause(), append(b.Advice, Describe(r))...)
			if len(b.Advice) == 0 { // the gateway knows what to do
				f.Details = []string{problem}
			}
			outages = append(outages, ofRoute(f))
		}
	}
	rest := strings.Join(others, "; ")
	switch {
	case len(outages) == 0:
		outages = append(outages, ofRoute(issue.NewProblem(issue.SubjectServices, routeFails, rest, Describe(r))))
	case rest != "":
		flaws = append(flaws, ofRoute(issue.NewWarning(issue.SubjectServices, "does not work as written", rest, Describe(r))))
	}
	return outages, flaws
}

// causeKey is the same for the findings of all sites that fail for one cause.
func causeKey(f issue.Issue) string { return f.Cause + f.LogsKey() }

// checkSite returns why requests of a site fail now, and what else is wrong with it.
func (x *backends) checkSite(w objects.Website) (outages, flaws []issue.Issue) {
	recent := x.Traffic.Errors[ID(w.Report)]
	state := "is down"
	for _, b := range w.Backends {
		found := x.check(b, recent[routing.BackendUnreachable] > 0)
		if len(found) == 0 {
			state = "is partly down"
		}
		outages = append(outages, found...)
	}
	for i := range outages {
		outages[i].Text = state + " " + outages[i].Text
	}
	outages = append(outages, x.checkLogins(w)...)
	if w.Failing {
		return outages, nil
	}
	for _, ignored := range w.Problems {
		flaws = append(flaws, issue.NewWarning(issue.SubjectServices, "does not work as written", ignored, Describe(w.Report)))
	}
	if len(outages) > 0 { // they explain what visitors got
		return outages, flaws
	}
	switch f := x.checkOutcomes(w); f.Level {
	case issue.Problem:
		return []issue.Issue{f}, flaws
	case issue.Warning:
		return nil, append(flaws, f)
	}
	if x.failuresAreOver(w) {
		return nil, flaws
	}
	var faults []issue.Issue
	for _, reason := range slices.Sorted(maps.Keys(recent)) {
		over := reason == routing.NoEndpoint || reason == routing.InvalidRoute // the objects would still show these
		if reason.IsFault() && !over {
			text := fmt.Sprintf("failed %d of its requests in the last %.0f minutes", recent[reason], routing.ErrorWindow.Minutes())
			f := issue.NewWarning(issue.SubjectServices, text, "the gateway reports "+describeReason(reason), gatewayLogs)
			faults = append(faults, x.withOutsideBackends(f, w))
		}
	}
	if len(faults) == 0 {
		faults = x.checkHomePage(w)
	}
	return nil, append(flaws, faults...)
}

// ofService returns a finding about a Service. That of the gateway has no ready pods without the paths.
func ofService(f issue.Issue, namespace string) issue.Issue {
	if namespace == routing.Namespace {
		return f.Follows(issue.PathBlocked)
	}
	return f
}
