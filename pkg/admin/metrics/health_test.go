package metrics

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	snap := supervisor.Snapshot{Components: []supervisor.Status{
		{Name: "api", State: supervisor.Ready}, {Name: "lb", State: supervisor.Skipping},
		{Name: "manifests", State: supervisor.Waiting, WaitingFor: []string{"images"}},
		{Name: "quota", State: supervisor.Degraded, LastError: "disk full\nand more"},
		{Name: "dns", State: supervisor.Failed},
	}}
	h := Health(func() supervisor.Snapshot { return snap })
	for path, want := range map[string]struct {
		code int
		body string
	}{
		"/readyz/api":           {200, "ok"},
		"/readyz/lb?verbose":    {200, "[+]lb skipped\nreadyz check passed\n"},
		"/readyz/manifests":     {503, "[-]manifests waiting: waiting for images\nreadyz check failed\n"},
		"/healthz/manifests":    {200, "ok"},
		"/healthz/quota":        {503, "[-]quota degraded: disk full\nhealthz check failed\n"},
		"/livez/quota":          {200, "ok"},
		"/livez/dns":            {503, "[-]dns failed\nlivez check failed\n"},
		"/livez?exclude=dns":    {200, "ok"},
		"/livez":                {503, "livez check failed"},
		"/readyz/missing":       {404, `unknown component "missing"`},
		"/status":               {404, "404"},
		"/readyz/":              {404, "unknown component"},
		"/readyz?exclude=quota": {503, "[+]api ready"},
	} {
		response := httptest.NewRecorder()
		h.ServeHTTP(response, httptest.NewRequest("GET", path, nil))
		if got := response.Body.String(); response.Code != want.code || !strings.Contains(got, want.body) || want.code == 200 && got != want.body {
			t.Errorf("%s: %d %q, want %d %q", path, response.Code, got, want.code, want.body)
		}
	}
}
