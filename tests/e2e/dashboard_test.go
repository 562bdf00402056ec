//go:build e2e

package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/browser"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// TestDashboard reads the history of a site with both commands, as root and with a kubeconfig, and uses
// the page in Chromium.
func TestDashboard(t *testing.T) {
	scenario.NeedHosts(t, 2) // Chromium needs as much CPU time as another host
	s := scenario.OwnServer(t, scenario.SpecNamed("dashboard"), scenario.WithGateway)
	s.MustStartKelp(t)
	s.MustShell(t, `kelp kubectl create deployment web --image=kelp.local/busybox:v1.35.0 --port=8080 -- httpd -f -p 8080
kelp kubectl expose deployment web --port=80 --target-port=8080
kelp kubectl create ingress web --rule='www.example.com/*=web:80'`)
	tab := dashboardTab{browser.StartLocal(t), t}
	tab.checkMadeUpHistories() // meanwhile, the server records
	s.AwaitOutputWithin(t, 6*time.Minute, "kelp history www.example.com | grep -x 'now ready'", "now ready")

	if out := s.RunBlock(t, "troubleshoot.md", "history", nil); !strings.Contains(out, "site www.example.com: Ingress default/web") {
		t.Errorf("the commands of the manual do not show the site:\n%s", out)
	}
	tab.openFile([]byte(s.MustShell(t, "cat /root/cluster.html")))
	tab.checkText("#sites", "www.example.com")

	const kubeconfig = "--kubeconfig=/etc/kelp/kubeconfig.yaml"
	s.MustShell(t, "kelp history site Ingress/default/web --since=1h "+kubeconfig+" | grep -x 'now ready'")
	s.CheckError(t, "found no records", "history", "absent")
	s.CheckError(t, "found no records", "history", "absent", kubeconfig)

	s.MustShell(t, "systemd-run --unit=dashboard --property=StandardOutput=file:/root/printed kelp dashboard --port=8099 "+kubeconfig)
	s.AwaitOutput(t, "grep -o 'ssh -L [0-9.:]*' /root/printed", "ssh -L 8099:127.0.0.1:8099")
	tab.Open(forwardedURL(t, s, s.MustShell(t, "grep -o 'http://.*' /root/printed")))
	tab.Click("a.row.site")
	tab.awaitTitle("www.example.com")
	tab.checkText("div.banner", "Ingress default/web", "ready")
}

// forwardedURL makes a URL on the loopback address of a host work on this machine, as ssh -L would.
func forwardedURL(t *testing.T, s *scenario.Server, printed string) string {
	t.Helper()
	target, err := url.Parse(strings.TrimSpace(printed))
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: target.Scheme, Host: target.Host})
	proxy.Transport = &http.Transport{DialContext: s.Dial, DisableKeepAlives: true}
	tunnel := httptest.NewServer(proxy)
	t.Cleanup(tunnel.Close)
	return tunnel.URL + target.Path
}
