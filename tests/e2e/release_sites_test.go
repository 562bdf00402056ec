//go:build e2e && release

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The rehearsal stops an upgrade from format 7 for as long as a site would close.
func TestReleaseIsNotUpgradedWhileSitesWouldClose(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const annotation = "nginx.ingress.kubernetes.io/whitelist-source-range"
	s := release{format: 7, commit: "da8414d7"}.boot(t, "closing", "server", "")
	s.MustStartKelp(t)
	s.AwaitGateway(t)
	s.MakeNamespace(t, "gateway")
	s.MustShell(t, "kelp kubectl -n gateway create deployment web --image="+scenario.WebImage+
		"; kelp kubectl -n gateway expose deployment web --port=80 --target-port=8080")
	s.Apply(t, fmt.Sprintf(otherIngress, 1)+"---"+middlewareOfPort)
	s.MustKubectl(t, "-n", "gateway", "annotate", "ingress", "other-1", annotation+"=")
	s.AwaitOutputWithin(t, scenario.PodUp, "curl -s -m 5 -o /dev/null -w '%{http_code}' -H 'Host: other-1.example.com' http://"+s.Address, "200")

	out, _ := s.Upgrade(t, newKelp)
	for _, want := range []string{"Ingress gateway/other-1", annotation, "ports.web.middlewares"} {
		if out.Code == 0 || !strings.Contains(out.Stderr, want) {
			t.Fatalf("kelp upgrade does not fail because of %s: %+v", want, out)
		}
	}
	s.MustKubectl(t, "-n", "gateway", "annotate", "ingress", "other-1", annotation+"-")
	s.MustKubectlInput(t, middlewareOfPort, "delete", "-f", "-")
	if out, _ := s.Upgrade(t, newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade: %+v", out)
	}
}
