package sites

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkReachability returns why requests do not arrive at a site. The gateway counts no failure for these.
func (x *backends) checkReachability(w objects.Website) (outages, flaws []issue.Issue) {
	if w.NoListener && !w.Failing {
		outages = append(outages, issue.NewProblem(issue.SubjectServices, "cannot be reached", "the gateway has none of its listeners", Describe(w.Report)))
	}
	for _, s := range w.Shadows {
		f := describeShadow(s)
		if s.SameBackends {
			f.Level = issue.Warning
			f.Text = "has a rule without effect, although its Service gets the requests"
			flaws = append(flaws, f)
		} else {
			outages = append(outages, f)
		}
	}

	// A Gateway of the Gateway API can have a Service of its own, and reports about that in its status.
	service := x.services[routing.Namespace+"/"+names.Gateway]
	usesService := w.Kind == "Ingress" || w.Kind == "IngressRoute"
	if service == nil || !usesService {
		return outages, flaws
	}
	conflict := meta.FindStatusCondition(service.Status.Conditions, corev1.LoadBalancerPortsError)
	switch cause, next := withoutAddress(x.Evidence, service); {
	case cause != "" && w.Kind != "Ingress": // unservedIngress reports the others
		outages = append(outages, issue.NewProblem(issue.SubjectServices, "is not served", cause, next...))
	case cause == "" && conflict != nil && conflict.Status == metav1.ConditionTrue:
		flaws = append(flaws, issue.NewWarning(issue.SubjectServices, "is not served at all addresses", conflict.Message, suggest.Describe("service", service)))
	}
	taken, shared := x.checkHostPorts(w, service)
	return append(outages, taken...), append(flaws, shared...)
}

// withoutAddress returns why the Service of the gateway lacks an address, or "".
func withoutAddress(e observe.Evidence, s *corev1.Service) (cause string, next []string) {
	cause, next = unservedService(e, s)
	if cause == "" || s.Spec.Type != corev1.ServiceTypeLoadBalancer {
		return "", nil
	}
	return "the Service of the gateway has no address: " + cause, next
}

func describeShadow(s table.Shadow) issue.Issue {
	winner := s.Winner.Kind + " " + s.Winner.Namespace + "/" + s.Winner.Name
	cause := winner + " takes the requests for " + s.Host + s.Path
	advice := "give one of the two routes another host or path"
	switch s.Why {
	case table.ByAge:
		cause += ": it matches them too, and is older"
	case table.ByExpression:
		cause += ": its pattern for the path matches them first"
	case table.ByPriority:
		cause += ": its rule has a higher priority"
	case table.ByConnection:
		cause = winner + " takes the TLS connections for " + s.Host + ": a route that passes them on cannot share its host"
		advice = "give one of the two routes another host"
	}
	look := Describe(routing.Report{Kind: s.Winner.Kind, Namespace: s.Winner.Namespace, Name: s.Winner.Name})
	return issue.NewProblem(issue.SubjectServices, "does not get its requests", cause, advice, look)
}
