package metrics

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestDeprecatedMetricsHaveTheirFormerLabels(t *testing.T) {
	t.Parallel()
	s := full()
	s.Snapshot = func() supervisor.Snapshot {
		return supervisor.Snapshot{Components: []supervisor.Status{
			{Name: names.APIServer, ReadinessLosses: 1}, {Name: names.APIListener, ReadinessLosses: 2},
			{Name: names.Manifests, ReadinessLosses: 3}, {Name: names.PackagedComponents, ReadinessLosses: 4},
		}}
	}
	_, text := get(t, s, "")
	for _, want := range []string{
		`kelp_component_lapses_total{component="apiserver"} 1`,
		`kelp_component_lapses_total{component="front"} 2`,
		`kelp_component_lapses_total{component="deploy"} 7`,
		`kelp_certificate_left_seconds{authority="server-ca",certificate="api-listener"} 3`,
	} {
		if !strings.Contains(text, "\n"+want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

func TestHealthChecksAcceptDeprecatedNames(t *testing.T) {
	t.Parallel()
	for former, components := range names.Deprecated {
		snap := supervisor.Snapshot{Components: []supervisor.Status{{Name: names.APIServer, State: supervisor.Ready}}}
		for _, name := range components {
			snap.Components = append(snap.Components, supervisor.Status{Name: name, State: supervisor.Failed})
		}
		h := Endpoints(func() supervisor.Snapshot { return snap }, Sources{})
		for _, check := range HealthPaths {
			for path, want := range map[string]int{"/" + former: http.StatusServiceUnavailable, "?exclude=" + former: http.StatusOK} {
				response := httptest.NewRecorder()
				h.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/"+check+path, nil))
				if response.Code != want {
					t.Errorf("/%s%s: %d %s, want %d", check, path, response.Code, response.Body, want)
				}
			}
		}
	}
}

func TestUpstreamMetricsAcceptDeprecatedNames(t *testing.T) {
	t.Parallel()
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "kubeproxy_kelp_test_total", Help: "Made by a test."})
	prometheus.MustRegister(c)
	defer prometheus.Unregister(c)
	if code, text := get(t, Sources{}, "?component=proxy"); code != http.StatusOK || !strings.Contains(text, "kubeproxy_kelp_test_total 0") {
		t.Errorf("%d:\n%s", code, text)
	}
}
