package ingress

import (
	"strings"
	"testing"
)

func TestTLSDomainsRequestCertificates(t *testing.T) {
	t.Parallel()
	route := func(match, domains string) string {
		return "---\n{apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: {name: web}, spec: {routes: [{match: '" + match +
			"', services: [{name: web, port: 80}]}], tls: {domains: " + domains + "}}}"
	}
	const both = "[{main: b.test, sans: ['*.B.test']}]"
	for _, c := range []struct{ manifest, want, problem string }{
		{route("Host(`a.b.test`)", both), "*.b.test", ""},
		{route("PathPrefix(`/`)", both), "*.b.test b.test", ""},
		{route("Host(`a.b.test`)", "[{main: '*.*.test'}]"), "", "gets no certificate"},
		{ingressWith("traefik", "t/router.tls.domains.0.sans: '*.c.test, *.b.test'"), "*.b.test *.c.test", ""},
		{strings.Replace(withTLS(ingressWith("kelp", "")), "[a.test]", "['*.test']", 1), "*.test", ""},
	} {
		got := filesOf(t, c.manifest).compile()[0]
		problems := strings.Join(got.problems, "; ")
		if strings.Join(got.route.Domains, " ") != c.want || !strings.Contains(problems, c.problem) || (problems == "") != (c.problem == "") {
			t.Errorf("%s: the domains are %q, the problems %q", c.manifest, got.route.Domains, problems)
		}
	}
}
