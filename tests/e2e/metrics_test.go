//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// otherMetrics are on the dashboard, but not provided by a single server with SQLite.
var otherMetrics = []string{
	"kelp_etcd_has_leader", "kelp_etcd_members", "kelp_datastore_quota_bytes", "kelp_datastore_in_use_bytes", "kelp_datastore_fragmentation_ratio", "kelp_balancer_server_healthy", "kelp_balancer_connections",
	"kelp_gateway_requests_total", "kelp_gateway_request_duration_seconds_bucket", "kelp_gateway_requests_in_flight", "kelp_gateway_invalid_routes",
}

// Metrics and health checks require a permission.
func TestMetricsAndHealth(t *testing.T) {
	s := scenario.SharedServer(t)
	namespace := s.Namespace(t, "watching")
	s.MustKubectl(t, "create", "serviceaccount", "prometheus", "-n", namespace)
	s.MustWriteFile(t, "/root/bearer", "Authorization: Bearer "+s.MustKubectl(t, "create", "token", "prometheus", "-n", namespace)+"\n")
	paths := []string{
		"/v1-kelp/metrics", "/v1-kelp/metrics?component=apiserver", "/v1-kelp/readyz", "/v1-kelp/livez", "/v1-kelp/healthz", "/v1-kelp/readyz/apiserver",
		"/v1-kelp/nodes/" + s.Name + "/metrics",
	}
	for _, path := range paths {
		if code, body := s.CurlAPI(t, path, ""); code != "401" || strings.Contains(body, "kelp_") {
			t.Errorf("an anonymous request for %s returned status %s, want 401:\n%s", path, code, body)
		}
		if code, body := s.CurlAPI(t, path, "-H @/root/bearer"); code != "403" || strings.Contains(body, "kelp_component") {
			t.Errorf("a request without permission for %s returned status %s, want 403:\n%s", path, code, body)
		}
	}
	s.MustKubectl(t, "create", "clusterrolebinding", "watching", "--clusterrole=kelp:monitoring", "--serviceaccount="+namespace+":prometheus")
	t.Cleanup(func() {
		if _, err := s.Kubectl(scenario.ContextOf(t), "delete", "clusterrolebinding", "watching"); err != nil {
			t.Error(err)
		}
	})
	for _, path := range paths {
		awaitResponse(t, s, path, "")
	}
	t.Run("metrics of the dashboard", func(t *testing.T) { checkDashboardMetrics(t, s) })
	t.Run("health of components", func(t *testing.T) { checkComponentHealth(t, s) })
	t.Run("metrics of one component", func(t *testing.T) { checkComponentMetrics(t, s) })
	t.Run("many requests at the same time", func(t *testing.T) { checkConcurrentScrapes(t, s) })
}

// checkConcurrentScrapes checks that kelp serves 40 requests for a page together. On a busy machine,
// gathering can exceed its time limit, with the status 503. Only that status gets another attempt.
func checkConcurrentScrapes(t *testing.T, s *scenario.Server) {
	// 5 resets the peak, VmHWM. One curl sends 40 requests: 40 processes would leave kelp no CPU time.
	const script = `pid=$(systemctl show --property=MainPID --value kelp); echo 5 >/proc/$pid/clear_refs; grep VmRSS /proc/$pid/status >/root/rss
for path in '/v1-kelp/metrics?component=apiserver' /metrics; do
	curl -k --no-progress-meter --parallel --parallel-immediate -o /dev/null -w '%{http_code}\n' -H @/root/bearer "https://127.0.0.1:6443$path#[1-40]"
done; grep VmHWM /proc/$pid/status >>/root/rss`
	hosts.Eventually(t, scenario.Ready, "all concurrent requests get their metrics", func(context.Context) error {
		codes := strings.Fields(s.MustShell(t, script))
		isOther := func(code string) bool { return code != "200" && code != "503" }
		if len(codes) != 80 || slices.ContainsFunc(codes, isOther) {
			t.Fatalf("80 requests have the statuses %s", codes)
		}
		if slices.Contains(codes, "503") {
			return fmt.Errorf("the requests have the statuses %s", codes)
		}
		return nil
	})
	t.Log(s.MustShell(t, "cat /root/rss"))
}

// awaitResponse waits until a request with the token in /root/bearer returns status 200 and a body
// with this text, which it returns. A component can be unready for a moment on a busy machine.
func awaitResponse(t *testing.T, s *scenario.Server, path, want string) (body string) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, "GET "+path, func(context.Context) error {
		var code string
		if code, body = s.CurlAPI(t, path, "-H @/root/bearer"); code != "200" || !strings.Contains(body, want) {
			return fmt.Errorf("status %s, want 200 and %q in the body:\n%.4000s", code, want, body)
		}
		return nil
	})
	return body
}

// checkDashboardMetrics checks that all metrics of the Grafana dashboard exist.
func checkDashboardMetrics(t *testing.T, s *scenario.Server) {
	dashboard, err := os.ReadFile("../../packaging/grafana/kelp.json")
	if err != nil {
		t.Fatal(err)
	}
	text := awaitResponse(t, s, "/v1-kelp/metrics", "\nkelp_ready_after_seconds")
	for _, name := range regexp.MustCompile(`\bkelp_[a-z_]+\b`).FindAllString(string(dashboard), -1) {
		if !strings.Contains(text, "\n"+name) && !slices.Contains(otherMetrics, name) {
			t.Errorf("there is no metric %s, which the dashboard uses", name)
		}
	}
	for _, want := range []string{
		`kelp_component_ready{component="kubelet"} 1`, `kelp_datastore_info{kind="sqlite"} 1`, "kelp_leader 1", "kelp_configuration_valid 1",
		`kelp_certificate_expiry_seconds{ca="server-ca",certificate="apiserver"} `, `kelp_token_uses_total{result="accepted",role="agent"} `,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the metrics do not contain %s:\n%s", want, text)
		}
	}
	if strings.Contains(text, "apiserver_request") {
		t.Error("the metrics of kelp contain those of the API server")
	}
	// The status socket provides the same metrics to root.
	s.AwaitOutput(t, "curl -s --unix-socket /run/kelp/kelp.sock http://kelp/metrics | grep -c '^kelp_build_info'", "1")
}

func checkComponentHealth(t *testing.T, s *scenario.Server) {
	awaitResponse(t, s, "/v1-kelp/readyz?verbose", "[+]kubelet ready")
	awaitResponse(t, s, "/v1-kelp/livez/apiserver?verbose", "livez check passed")
	awaitResponse(t, s, "/v1-kelp/nodes/"+s.Name+"/readyz/containerd", "ok")
	for path, want := range map[string]string{
		"/v1-kelp/readyz/missing":              "missing",
		"/v1-kelp/nodes/missing/readyz":        "no tunnel",
		"/v1-kelp/nodes/" + s.Name + "/config": "",
	} {
		if code, body := s.CurlAPI(t, path, "--path-as-is -H @/root/bearer"); code != "404" && code != "403" || !strings.Contains(body, want) {
			t.Errorf("GET %s returned status %s, want 403 or 404, and %q in the body:\n%s", path, code, want, body)
		}
	}
	s.AwaitOutput(t, "curl -sfk https://127.0.0.1:6443/readyz", "ok")
}

// checkComponentMetrics checks that each component has its metrics, and that shared contains only
// metrics of several components.
func checkComponentMetrics(t *testing.T, s *scenario.Server) {
	for component, metric := range map[string]string{
		"apiserver": "apiserver_request_total", "controller-manager": "node_collector_zone_size", "scheduler": "scheduler_pending_pods",
		"kubelet": "kubelet_running_pods", "kube-proxy": "kubeproxy_sync_proxy_rules_duration_seconds_count", "shared": "process_resident_memory_bytes",
	} {
		awaitResponse(t, s, "/v1-kelp/metrics?component="+component, "\n"+metric)
	}
	text := awaitResponse(t, s, "/v1-kelp/metrics?component=shared", "\n# TYPE ")
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (\S+)`).FindAllStringSubmatch(text, -1) {
		if !regexp.MustCompile(`^(go|process|grpc_client|workqueue|informer|rest_client|kubernetes|leader_election|reflector|promhttp|hidden|disabled|registered|cardinality)_`).MatchString(m[1]) {
			t.Errorf("the shared metrics contain %s, which belongs to one component", m[1])
		}
	}
}
