package judge

import (
	"context"
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/explain/refusals"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// allApplications names them in the last line of the status.
const allApplications = "the applications"

// Sites lists the sites from a server. The notes say what the list lacks.
func Sites(ctx context.Context, cfg config.Config) (list []sites.Site, notes []string, err error) {
	e := observe.Collect(ctx, observe.Evidence{Scope: observe.ForApplications, Config: cfg}, observe.Options{})
	if e.API.Err != "" {
		return nil, nil, errors.New(e.API.Err)
	}
	if !e.Server {
		return nil, nil, hint.Wrap(errors.New("this machine is not a server"), "run this command on a server")
	}
	if cause := e.Cluster.Errs["routes"]; cause != "" {
		return nil, nil, hint.Wrap(errors.New("list sites: "+cause), "kelp status shows whether kelp runs")
	}
	for _, f := range observe.CheckUnchecked(e) {
		notes = append(notes, f.Text)
	}
	return sites.Judge(e), notes, nil
}

// Applications returns the verdicts about sites, Services, workloads, claims and certificates.
func Applications(e observe.Evidence) (list issue.Verdicts) {
	ofWorkloads := judgeWorkloads(e)
	list = slices.Concat(judgeSites(e), sites.JudgeServices(e, ofWorkloads), ofWorkloads, issue.Verdicts(workloads.JudgeClaims(e)))
	quiet := silencedIn(e.Cluster)
	anyFails := false
	degraded := 0
	for i := range list {
		v := &list[i]
		v.Silenced = v.Silenced || quiet.has(*v)
		if v.State == issue.Degraded {
			degraded++
		}
		if v.State != issue.Failing || v.Redundant {
			continue
		}
		anyFails = true
		v.Summary = "failing"
		if v.Category == issue.Claim {
			v.Summary = "not bound"
		}
	}
	together := judgeTogether(e, anyFails)
	eachHasVerdict := anyFails || len(together.Findings) <= degraded
	together.Redundant = together.State == issue.Degraded && eachHasVerdict
	return slices.Concat(list, judgeGateway(e), issue.Verdicts{together})
}

// judgeTogether returns the verdict that has all findings about applications. These quote containers, so
// they become no alerts. The last line of the status counts them unless it names something that fails.
func judgeTogether(e observe.Evidence, anyFails bool) issue.Verdict {
	v := unchecked(issue.KindApplications, allApplications)
	v.Silenced = true
	v.Findings = observe.CheckRequests(e)
	if len(v.Findings) > 0 {
		return v
	}
	v.Findings = slices.DeleteFunc(issue.Explain(issue.Nest(CheckApplications(e))), func(f issue.Issue) bool { return !f.NeedsAttention() })
	v.State = issue.StateOf(v.Findings)
	v.Summary = ""
	if !anyFails {
		v.Summary = issue.Count(len(v.Findings), "problem") + " in applications"
	}
	return v
}

// judgeSites marks the findings that rest on requests of visitors as those of the gateway.
func judgeSites(e observe.Evidence) (list issue.Verdicts) {
	for _, s := range sites.Judge(e) {
		v := s.Verdict()
		if s.ReadyBackends > 0 && e.Traffic.Outcomes[v.ID()].SiteFails() {
			for i := range v.Findings {
				v.Findings[i].Component = names.Gateway
			}
		}
		list = append(list, v)
	}
	return list
}

// judgeGateway returns the verdicts about what sites share: the gateway and certificates.
func judgeGateway(e observe.Evidence) (list issue.Verdicts) {
	c := e.Cluster
	for _, r := range c.Routes {
		if r.IsGateway() {
			list = append(list, ofObject("Gateway", sites.ID(routing.Report(r)), issue.SiteDown, []issue.Issue{sites.CheckRoute(r)}))
		}
	}
	for _, secret := range c.TLSSecrets {
		list = append(list, ofObject("Certificate", secret.Source, issue.SiteCertificate, sites.CheckExpiry(secret, e.Now)))
	}
	for i, cert := range c.Certificates {
		one := observe.Evidence{Now: e.Now, Config: e.Config, Cluster: objects.Cluster{Certificates: c.Certificates[i : i+1]}}
		list = append(list, ofObject("Certificate", cert.Host, issue.SiteCertificate, sites.CheckWebsites(one)))
	}
	return list
}

func judgeWorkloads(e observe.Evidence) (list issue.Verdicts) {
	for _, v := range workloads.Judge(e) {
		v.System = v.Namespace == metav1.NamespaceSystem || v.Namespace == routing.Namespace
		list = append(list, v.Verdict)
	}
	return list
}

// CheckApplications returns the findings about all that users run.
func CheckApplications(e observe.Evidence) []issue.Issue {
	return slices.Concat(
		workloads.CheckPods(e), sites.CheckServed(e), sites.Check(e), sites.CheckWebsites(e), sites.CheckTLSSecrets(e),
		workloads.CheckDeletions(e), addons.CheckManifests(e), addons.CheckCharts(e), addons.CheckAnnotations(e), addons.CheckAbsent(e),
		refusals.Check(e),
	)
}

// VisibleWorkloads counts the workloads, or returns nil if a kind of them could not be listed.
func VisibleWorkloads(v observe.Visible) *issue.Tally {
	if v.Lacks(workloads.Needs...) {
		return nil
	}
	return new(judgeWorkloads(v.Evidence).Tally(issue.Workload))
}
