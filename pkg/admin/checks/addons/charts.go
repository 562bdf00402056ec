package addons

import (
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// CheckCharts reports Helm charts that kelp could not install, upgrade or delete, and values without a chart.
func CheckCharts(e observe.Evidence) []issue.Issue {
	list := checkGatewaySettings(e)
	for _, o := range e.Cluster.Charts {
		failure := " failed to install or upgrade"
		if o.DeletionTimestamp != nil {
			failure = " cannot be deleted"
		}
		for _, c := range o.Status.Conditions {
			if c.Type == apis.ChartFailed && c.Status == metav1.ConditionTrue {
				list = append(list, withTraefikKinds(issue.NewProblem(issue.SubjectCharts, "HelmChart "+o.GetNamespace()+"/"+o.GetName()+failure, c.Message, suggest.Describe("helmchart", &o))))
			}
		}
	}
	for _, o := range e.Cluster.ChartConfigs {
		used := slices.ContainsFunc(e.Cluster.Charts, func(c apis.HelmChart) bool { return c.Namespace == o.Namespace && c.Name == o.Name })
		applied := slices.ContainsFunc(e.Cluster.SiteSettings, func(r objects.RouteProblem) bool {
			return r.Kind == apis.HelmChartConfigKind && r.Namespace == o.Namespace && r.Name == o.Name
		})
		if !used && !applied && observe.OverdueObject(e, &o) && e.Cluster.Errs["helmcharts"] == "" {
			list = append(list, issue.NewWarning(issue.SubjectCharts, "HelmChartConfig "+o.Namespace+"/"+o.Name+" has no effect", "no HelmChart has this name", suggest.Describe("helmchartconfig", &o)))
		}
	}
	return list
}

// checkGatewaySettings reports what the gateway cannot apply of the settings for all sites.
func checkGatewaySettings(e observe.Evidence) (list []issue.Issue) {
	for _, p := range e.Cluster.SiteSettings {
		r := routing.Report(p)
		name := r.Kind + " " + r.Namespace + "/" + r.Name
		next := sites.Describe(r)
		if r.Kind == routing.SettingKind {
			name = r.Name
			next = suggest.Command("kelp", "kubectl", "-n", r.Namespace, "get", "secrets")
		}
		f := issue.NewWarning(issue.SubjectServices, name+" does not work as written", strings.Join(r.Problems, "; "), next)
		if r.Failing {
			f.Level = issue.Problem
		}
		if len(r.Problems) > 0 {
			list = append(list, f)
		}
	}
	return list
}

// traefikKind matches the kinds that only the real Traefik defines.
var traefikKind = regexp.MustCompile(`\b(IngressRoute(TCP|UDP)|(Middleware|ServersTransport)TCP|TraefikService|TLSOption)\b`)

// withTraefikKinds adds what replaces the kinds of Traefik in the cause of a finding.
func withTraefikKinds(f issue.Issue) issue.Issue {
	for _, kind := range slices.Compact(slices.Sorted(slices.Values(traefikKind.FindAllString(f.Cause, -1)))) {
		f.Next = append(f.Next, "the gateway has no "+kind+": "+traefik.Instead(kind))
	}
	return f
}
