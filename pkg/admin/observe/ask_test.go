package observe

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/health"
)

// webTunnels leads to a web server that plays all agents.
type webTunnels struct{ *httptest.Server }

func (webTunnels) Nodes() []string { return nil }

func (w webTunnels) Do(ctx context.Context, method, node, _, _ string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, w.URL+"/"+node, nil)
	if err != nil {
		return nil, err
	}
	return w.Client().Do(request)
}

func TestEachAgentGivesAReportOrAReason(t *testing.T) {
	t.Parallel()
	problems := append(slices.Repeat([]health.Problem{{Severity: health.Warning}}, 100), health.Problem{Severity: health.Error})
	mux := http.NewServeMux()
	mux.HandleFunc("/silent", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/empty", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/noisy", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(Report{Leads: true, Problems: problems}) // the client notices an error
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	ask := func(name string, timeout time.Duration) Machine {
		return askAgents(t.Context(), []registry.Machine{{Name: name}}, webTunnels{server}, timeout)[0]
	}

	if m := ask("silent", time.Millisecond); m.Err != "no answer came in time" || m.Joining {
		t.Errorf("a silent agent: %+v", m)
	}
	if m := ask("empty", time.Minute); m.Err == "" {
		t.Errorf("an empty answer counts as a report: %+v", m)
	}
	if m := ask("missing", time.Minute); m.Err == "" {
		t.Errorf("an agent without the path: %+v", m)
	}
	if r := ask("noisy", time.Minute).Report; r.Leads || len(r.Problems) != maxProblems || r.Problems[0].Severity != health.Error {
		t.Errorf("an agent leads, exceeds its limit, or has lost its error: %+v", r)
	}
}
