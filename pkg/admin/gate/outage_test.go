package gate

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestVerdictFailsASiteOnlyWithEvidenceFromTheGateway(t *testing.T) {
	t.Parallel()
	report := routing.Report{Kind: "Ingress", Namespace: "shop", Name: "web"}
	endpoint := objects.Endpoint{Pod: "web-1", Port: 80, Ready: true}
	for name, c := range map[string]struct {
		change func(*observe.Evidence)
		fails  bool
	}{
		"only a stricter judge": {func(*observe.Evidence) {}, false},
		"a rejected route":      {func(e *observe.Evidence) { e.Cluster.Routes = []objects.RouteProblem{objects.RouteProblem(report)} }, true},
		"no listener":           {func(e *observe.Evidence) { e.Cluster.Websites[0].NoListener = true }, true},
		"no ready endpoint":     {func(e *observe.Evidence) { e.Cluster.Websites[0].Backends[0].Endpoints[0].Ready = false }, true},
		"a closed port":         {func(e *observe.Evidence) { e.Traffic.Refused = map[objects.Endpoint]bool{endpoint: true} }, true},
		"failed visitors": {func(e *observe.Evidence) {
			e.Traffic.Outcomes = map[string]routing.Outcomes{sites.ID(report): {Requests: 20, Failed: 20}}
		}, true},
	} {
		e := observe.Evidence{Now: metav1.Now().Time}
		e.Cluster.Services = []corev1.Service{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}}}
		backend := objects.Backend{Namespace: "shop", Service: "web", Endpoints: []objects.Endpoint{endpoint}}
		e.Cluster.Websites = []objects.Website{{Report: report, Backends: []objects.Backend{backend}}}
		c.change(&e)
		failing := issue.Verdict{Category: issue.Site, Kind: report.Kind, Namespace: "shop", Name: "web", State: issue.Failing}
		failing.Issues = []issue.Issue{issue.NewProblem(issue.SubjectServices, "is down", "a cause").Alerting(issue.SiteDown)}
		look, _ := lookAt(e, []issue.Verdict{failing})
		if len(look.Applications) != 1 || !look.Applications[0].Unsteady || (look.Applications[0].Fault != "") != c.fails {
			t.Errorf("%s: the gate sees %+v", name, look)
		}
	}
}
