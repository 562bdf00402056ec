package telemetry

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// record records a request with a status.
func record(t *testing.T, m *Metrics, route string, status int, log *AccessLog) {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://app.example.com/path?x=1", nil)
	rec := m.Record(httptest.NewRecorder(), r, log)
	defer rec.Done()
	if route != "" {
		rec.SetRoute(m.Route(route))
	}
	r.URL.Path = "/changed"
	if status != http.StatusOK {
		rec.WriteHeader(status)
	}
	_, _ = io.WriteString(rec, "text")
}

func scrape(t *testing.T, m *Metrics) string {
	t.Helper()
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	return w.Body.String()
}

func TestMetricsOfRoutes(t *testing.T) {
	t.Parallel()
	m := NewMetrics()
	record(t, m, "HTTPRoute/shop/web", http.StatusOK, nil)
	record(t, m, "HTTPRoute/shop/web", http.StatusBadGateway, nil)
	record(t, m, "", http.StatusNotFound, nil)
	text := scrape(t, m)
	for _, want := range []string{
		`kelp_gateway_requests_total{code="200",route="HTTPRoute/shop/web"} 1`, `kelp_gateway_requests_total{code="502",route="HTTPRoute/shop/web"} 1`,
		`kelp_gateway_requests_total{code="404",route="none"} 1`, `kelp_gateway_request_duration_seconds_count{route="HTTPRoute/shop/web"} 2`,
		`kelp_gateway_requests_in_flight{route="HTTPRoute/shop/web"} 0`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the metrics do not contain %s:\n%s", want, text)
		}
	}
	m.Remove("HTTPRoute/shop/web")
	m.AddInvalid(3)
	if text := scrape(t, m); strings.Contains(text, "shop") || !strings.Contains(text, "kelp_gateway_invalid_routes 3") {
		t.Errorf("the metrics contain a deleted route, or not the number of invalid ones:\n%s", text)
	}
}

func TestAccessLog(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	log := NewAccessLog(&text)
	record(t, NewMetrics(), "HTTPRoute/shop/web", http.StatusCreated, log)
	log.Flush()
	want := regexp.MustCompile(`^{"time":"[^"]+Z","client":"192.0.2.1","method":"GET","scheme":"http","host":"app.example.com","uri":"http://app.example.com/path\?x=1",` +
		`"protocol":"HTTP/1.1","status":201,"size":4,"duration":[0-9.e-]+,"route":"HTTPRoute/shop/web"}\n$`)
	if !want.MatchString(text.String()) {
		t.Errorf("got %s", &text)
	}
}

func TestRecorderAllowsHijacking(t *testing.T) {
	t.Parallel()
	rec := NewMetrics().Record(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), nil)
	if _, _, err := http.NewResponseController(rec).Hijack(); !errors.Is(err, http.ErrNotSupported) {
		t.Errorf("got %v from a recorder of httptest, want %v", err, http.ErrNotSupported)
	}
}

func TestDashboardAndPageNameMetricsThatExist(t *testing.T) {
	t.Parallel()
	dashboard, err := os.ReadFile("../../../../packaging/grafana/kelp.json")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	m := NewMetrics()
	record(t, m, "HTTPRoute/shop/web", http.StatusOK, nil)
	text := scrape(t, m)
	for _, help := range regexp.MustCompile(`# HELP (kelp_gateway_\w+) (.*)`).FindAllStringSubmatch(text, -1) {
		if !regexp.MustCompile("`" + help[1] + "` .*" + regexp.QuoteMeta(help[2])).Match(page) {
			t.Errorf("docs/reference/metrics.md does not describe %s as %q", help[1], help[2])
		}
	}
	used := regexp.MustCompile(`\bkelp_gateway_[a-z_]+\b`).FindAllString(string(dashboard), -1)
	for _, name := range slices.Compact(used) {
		if !strings.Contains(text, "\n"+name+"{") && !strings.Contains(text, "\n"+name+" ") {
			t.Errorf("the dashboard uses %s, which does not exist", name)
		}
	}
	if len(used) < 5 {
		t.Errorf("the dashboard uses %q: this test cannot read it", used)
	}
}
