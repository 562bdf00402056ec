package server

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
)

// The API server reaches kubelets of all nodes, also through tunnels.
func TestMetricsOfKubeletsAreReadThroughTheAPIServer(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/nodes/node-2/proxy/metrics/cadvisor" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = io.WriteString(w, "container_cpu_usage_seconds_total 1\n")
	}))
	defer api.Close()
	p := &nodeProxy{node: "node-1", kubelets: metrics.NewPages(1), connect: func() (kubernetes.Interface, error) {
		return kubernetes.NewForConfig(&rest.Config{Host: api.URL})
	}}
	for path, want := range map[string]struct {
		status int
		body   string
	}{
		"node-2/metrics/cadvisor": {http.StatusOK, "container_cpu_usage_seconds_total 1\n"},
		"node-3/metrics/cadvisor": {http.StatusNotFound, "node node-3"},
		"node-2/pods":             {http.StatusNotFound, "unknown path"},
	} {
		w := httptest.NewRecorder()
		p.serveStatus(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, nodesPath+path, nil))
		if w.Code != want.status || !strings.Contains(w.Body.String(), want.body) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

func TestOnlyServersCreateVolumes(t *testing.T) {
	t.Parallel()
	p := &nodeProxy{node: "node-1", tunnels: tunnel.NewHub(func(*http.Request) string { return "" })}
	local := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Method+" "+r.URL.Path) })
	h := p.forServers(provision.ServerPath, provision.NodePath, local)
	for _, c := range []struct {
		user, node string
		status     int
		body       string
	}{
		{kelpUser, "node-1", http.StatusOK, "PUT /storage/volume"},
		{kelpUser, "node-2", http.StatusNotFound, "no tunnel"},
		{"system:admin", "node-1", http.StatusForbidden, "only servers"},
		{"system:node:node-1", "node-1", http.StatusForbidden, "only servers"},
		{"", "node-1", http.StatusForbidden, "only servers"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, provision.ServerPath+c.node+"/volume", http.NoBody)
		if c.user != "" {
			r = r.WithContext(request.WithUser(r.Context(), &user.DefaultInfo{Name: c.user}))
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.body) {
			t.Errorf("user %q, node %s: %d %s", c.user, c.node, w.Code, w.Body)
		}
	}
}
