package apiserver

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/mux"
	"k8s.io/apiserver/pkg/server/routes"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
)

const (
	openAPIv2 = "/openapi/v2"
	openAPIv3 = "/openapi/v3"
	// specTimeout limits how long clients wait for the specs. They are usually ready a second after
	// the server.
	specTimeout = 30 * time.Second
	// rolesTimeout limits how long generating the specs is delayed until the default roles are
	// written. The aggregator does not serve aggregated APIs before it has the specs.
	rolesTimeout = 3 * time.Second
)

// openAPISpecs are the OpenAPI specs of the built-in resources. Upstream generates them before it
// serves requests, which takes a third of the time until a node is ready. Here they are generated
// at the first request: version 3 for the aggregator, shortly after the start, and version 2 for
// clients that still use it.
type openAPISpecs struct {
	v2, v3       func() http.Handler // generate the specs at the first call
	root         func() http.Handler // the list of specs of version 3
	prepared     atomic.Bool         // the server may serve the specs
	rolesWritten func()              // to be called when the default roles are written
	aggregated   <-chan struct{}     // closed when the aggregator has fetched version 3
	fetched      func()              // closes aggregated
}

// disableOpenAPI prevents upstream from generating the specs. It must be called before the
// configuration is completed.
func disableOpenAPI(cfg *app.Config) {
	cfg.KubeAPIs.ControlPlane.Generic.SkipOpenAPIInstallation = true
}

// newOpenAPISpecs installs the specs in the server of the built-in resources, to which the
// aggregator delegates. It must be called before the aggregator is prepared.
func newOpenAPISpecs(cfg *app.Config, builtin *genericapiserver.GenericAPIServer) *openAPISpecs {
	generic, container := cfg.KubeAPIs.ControlPlane.Generic, builtin.Handler.GoRestfulContainer
	s := lazySpecs(func(m *mux.PathRecorderMux) {
		routes.OpenAPI{Config: generic.OpenAPIConfig}.InstallV2(container, m)
	}, func(m *mux.PathRecorderMux) {
		routes.OpenAPI{V3Config: generic.OpenAPIV3Config}.InstallV3(container, m)
	})
	s.install(builtin.Handler.NonGoRestfulMux)
	return s
}

func lazySpecs(v2, v3 func(*mux.PathRecorderMux)) *openAPISpecs {
	once := func(install func(*mux.PathRecorderMux)) func() http.Handler {
		return sync.OnceValue(func() http.Handler {
			m := mux.NewPathRecorderMux("kelp-openapi")
			install(m)
			return m
		})
	}
	roles, aggregated := make(chan struct{}), make(chan struct{})
	specs := once(func(m *mux.PathRecorderMux) {
		waitUntilClosed(context.Background(), rolesTimeout, roles)
		v3(m)
	})
	return &openAPISpecs{
		v2:           once(v2),
		v3:           specs,
		root:         recordOnce(specs, openAPIv3),
		rolesWritten: sync.OnceFunc(func() { close(roles) }),
		aggregated:   aggregated,
		fetched:      sync.OnceFunc(func() { close(aggregated) }),
	}
}

// waitUntilClosed waits until the channel is closed, the timeout has passed or ctx ends.
func waitUntilClosed(ctx context.Context, timeout time.Duration, c <-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case <-c:
	case <-ctx.Done():
	}
}

func (s *openAPISpecs) install(m *mux.PathRecorderMux) {
	m.HandleFunc(openAPIv2, func(w http.ResponseWriter, r *http.Request) { s.v2().ServeHTTP(w, r) })
	m.HandleFunc(openAPIv3, s.serveV3)
	m.HandlePrefix(openAPIv3+"/", http.HandlerFunc(s.serveV3))
}

func (s *openAPISpecs) serveV3(w http.ResponseWriter, r *http.Request) {
	if !s.prepared.Load() {
		// With status 404, the aggregator would not try again.
		http.Error(w, "the server is starting", http.StatusServiceUnavailable)
		return
	}
	if r.URL.Path == openAPIv3 {
		s.root().ServeHTTP(w, r)
		s.fetched()
		return
	}
	s.v3().ServeHTTP(w, r)
}

// recordOnce returns a handler that always sends the response to the first request. The aggregator
// requests the list of specs every second, and upstream would start 60 goroutines each time to write
// the same list.
func recordOnce(next func() http.Handler, path string) func() http.Handler {
	return sync.OnceValue(func() http.Handler {
		response := &recorder{header: http.Header{}, code: http.StatusOK}
		next().ServeHTTP(response, &http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}, Header: http.Header{}})
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			maps.Copy(w.Header(), response.header)
			w.WriteHeader(response.code)
			_, _ = w.Write(response.body.Bytes()) // the client may have closed the connection
		})
	})
}

// wait returns a handler that delays requests for version 3 until the aggregator has fetched it.
func (s *openAPISpecs) wait(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == openAPIv3 || strings.HasPrefix(r.URL.Path, openAPIv3+"/") {
			waitUntilClosed(r.Context(), specTimeout, s.aggregated)
		}
		next.ServeHTTP(w, r)
	})
}
