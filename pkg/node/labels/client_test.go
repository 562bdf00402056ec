package labels

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// The client sends at the start, after each change, and again if a server is not ready. It does
// not repeat a rejected request.
func TestConfiguredLabelsAreSent(t *testing.T) {
	t.Parallel()
	asked, status := make(chan string), make(chan int)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m Settings
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || r.URL.Path != Path {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		asked <- strings.Join(append(m.Labels, m.Taints...), " ")
		w.WriteHeader(<-status)
		_ = json.NewEncoder(w).Encode(Response{Error: "because"})
	}))
	defer server.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf("apiVersion: v1\nkind: Config\nclusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n", server.URL)
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	labelled := func(label string) config.Config {
		return config.Config{Node: config.Node{Labels: []string{label}, Taints: []string{"t=:NoExecute"}}}
	}
	k := New(labelled("a=1"), kubeconfig)
	tracker := health.NewTracker("labels")
	ctx, stop := context.WithCancel(tracker.Context(t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- k.Run(ctx) }()
	expect := func(label string, answer int) {
		t.Helper()
		if got, want := <-asked, label+" t=:NoExecute"; got != want {
			t.Errorf("asked for %q, want %q", got, want)
		}
		status <- answer
	}
	expect("a=1", http.StatusServiceUnavailable)
	expect("a=1", http.StatusBadRequest)
	k.Reapply()
	<-asked // the next pass has begun
	if got := fmt.Sprint(tracker.Problems()); !strings.Contains(got, "the server rejects them") {
		t.Errorf("the problems after a rejection are %s", got)
	}
	status <- http.StatusBadRequest
	if err := k.Apply(ctx, labelled("b=2")); err != nil {
		t.Fatal(err)
	}
	expect("b=2", http.StatusOK)
	k.Reapply()
	expect("b=2", http.StatusOK)
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
