package metrics

import (
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/component-base/metrics/legacyregistry"

	"github.com/kelp-project/kelp/pkg/supervisor"
)

// maxGathers limits concurrent gathers. On a large cluster, each of them can take 30 MB.
const maxGathers = 2

// KubernetesPath is the path of Endpoints for all metrics of Kubernetes components in this process.
// The API server serves the same at /metrics.
const KubernetesPath = "/metrics/kubernetes"

// Endpoints serves /metrics, KubernetesPath and the health checks at HealthPaths. It does not
// authenticate clients.
func Endpoints(snapshot func() supervisor.Snapshot, sources Sources) http.Handler {
	sources.Snapshot = snapshot
	pages := NewPages(maxGathers)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", handler(sources, pages))
	mux.HandleFunc("GET "+KubernetesPath, func(w http.ResponseWriter, r *http.Request) {
		pages.Serve(w, r, KubernetesPath, write(legacyregistry.DefaultGatherer))
	})
	health := Health(snapshot)
	for _, check := range HealthPaths {
		mux.Handle("GET /"+check, health)
		mux.Handle("GET /"+check+"/", health)
	}
	return mux
}

// handler serves kelp's own metrics, or with ?component=NAME those of an upstream component.
func handler(s Sources, pages *Pages) http.Handler {
	own := prometheus.NewPedanticRegistry()
	own.MustRegister(collector{s}) // cannot fail: it is the only collector
	components := Components()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := r.URL.Query().Get("component")
		switch {
		case name == "":
			pages.Serve(w, r, name, write(own))
		case slices.Contains(components, name):
			pages.Serve(w, r, name, write(upstream(name)))
		default:
			http.Error(w, "unknown component; must be one of "+strings.Join(components, ", "), http.StatusNotFound)
		}
	})
}
