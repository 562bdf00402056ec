package doctor

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/certificates"
)

func TestCertificatesOfWebsites(t *testing.T) {
	t.Parallel()
	with := func(server, reason string, unused time.Time) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Certificates = []objects.Certificate{{Secret: "automatic-certificate-1", Status: certificates.Status{
				Host: "app.example.com", Server: server, UnusedSince: unused,
				Failure: &certificates.Failure{Server: "https://acme.example.com", Count: 1, Reason: reason, Retry: noon},
			}}}
		}
	}
	for name, f := range map[string]fault{
		"no certificate": {with("", "no such host (dns)", time.Time{}), issue.Problem, []string{
			"services: browsers reject https://app.example.com", "no such host (dns)", "app.example.com resolves to the nodes", "kelp kubectl -n kelp-gateway delete secret automatic-certificate-1",
		}},
		"rate limit": {with("", "too many certificates (rateLimited)", time.Time{}), issue.Problem, []string{"too many certificates (rateLimited) | kelp tries again at 2026-01-02T12:00:00Z"}},
		"no renewal": {with("https://acme.example.com", "connection refused", time.Time{}), issue.Warning, []string{"services: the certificate for app.example.com was not renewed", "connection refused"}},
	} {
		f.check(t, name)
	}
	e := healthy()
	with("", "no such host (dns)", noon)(&e)
	if list := issue.Group(sites.CheckWebsites(e)); len(list) > 0 {
		t.Errorf("a removed host name is reported: %+v", list)
	}
}

func TestRoutesThatCannotServe(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		e.Cluster.Routes = []objects.RouteProblem{{Kind: "IngressRoute", Namespace: "shop", Name: "web", Failing: true, Problems: []string{"the Secret users does not exist"}}}
	}, issue.Problem, []string{"IngressRoute shop/web cannot serve", "users does not exist", "kelp kubectl -n shop describe ingressroute web"}}.check(t, "rejected")
}
