package apiserver

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emicklei/go-restful/v3"
	"k8s.io/apiserver/pkg/server/mux"
	"k8s.io/apiserver/pkg/server/routes"
	"k8s.io/apiserver/pkg/util/responsewriter"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/handler3"
)

// rolesTimeout limits how long listing the specs is delayed until the default roles are written. The
// aggregator does not serve aggregated APIs before it has the list.
const rolesTimeout = 3 * time.Second

// specsV3 serves the specs of version 3, one for each group version, to the aggregator.
type specsV3 struct {
	container *restful.Container
	shared    *common.OpenAPIV3Config // with upstream's servers
	started   atomic.Bool
	// list returns the list of specs, which the aggregator requests every second.
	list         func() ([]byte, error)
	listed       chan struct{} // closed when the aggregator has it
	closeListed  func()
	rolesWritten func() // to be called when the default roles are written
	unused       *time.Timer

	mu          sync.Mutex // held while a spec is generated, which needs the definitions of all types
	definitions map[string]common.OpenAPIDefinition
	specs       map[string]http.Handler // by path
}

func newSpecsV3(container *restful.Container, shared *common.OpenAPIV3Config) *specsV3 {
	s := &specsV3{container: container, shared: shared, listed: make(chan struct{}), specs: map[string]http.Handler{}}
	roles := make(chan struct{})
	s.rolesWritten = sync.OnceFunc(func() { close(roles) })
	s.closeListed = sync.OnceFunc(func() { close(s.listed) })
	s.list = sync.OnceValues(func() ([]byte, error) {
		waitUntilClosed(context.Background(), rolesTimeout, roles)
		return s.hashAll()
	})
	s.unused = stoppedTimer(s.release)
	return s
}

// start takes the definitions from upstream's servers, which no longer need them once they are
// prepared. Without them in its configuration, upstream generates them for each spec.
func (s *specsV3) start() {
	s.definitions, s.shared.Definitions = s.shared.Definitions, nil
	s.started.Store(true)
}

// ServeHTTP implements http.Handler.
func (s *specsV3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.started.Load() {
		// With status 404, the aggregator would not try again.
		http.Error(w, "the server is starting", http.StatusServiceUnavailable)
		return
	}
	if r.URL.Path != openAPIv3 {
		s.spec(r.URL.Path).ServeHTTP(w, r)
		return
	}
	defer s.closeListed()
	list, err := s.list()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(list) // to memory
}

// hashAll returns the list of specs. It has the hash of each, by which clients cache it, so all are
// generated once, one after the other.
func (s *specsV3) hashAll() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all handler3.OpenAPIV3Discovery
	for _, service := range s.container.RegisteredWebServices() {
		one := responsewriter.NewInMemoryResponseWriter()
		s.generate(service).ServeHTTP(one, &http.Request{Method: http.MethodGet, URL: &url.URL{Path: openAPIv3}, Header: http.Header{}})
		if err := json.Unmarshal(one.Data(), &all); err != nil { // adds to the paths
			return nil, fmt.Errorf("list OpenAPI spec of %s: %w", service.RootPath(), err)
		}
	}
	s.definitions = nil
	return json.Marshal(all)
}

// spec returns the handler for the path of a spec.
func (s *specsV3) spec(path string) http.Handler {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.unused.Reset(specLifetime)
	if spec, ok := s.specs[path]; ok {
		return spec
	}
	for _, service := range s.container.RegisteredWebServices() {
		if openAPIv3+service.RootPath() == path {
			s.specs[path] = s.generate(service)
			return s.specs[path]
		}
	}
	return http.NotFoundHandler()
}

// generate returns upstream's handler for a single group version. The caller must hold s.mu.
func (s *specsV3) generate(service *restful.WebService) http.Handler {
	spec, config := mux.NewPathRecorderMux("openapi-v3"), *s.shared
	config.Definitions = s.definitions
	routes.OpenAPI{V3Config: &config}.InstallV3(restful.NewContainer().Add(service), spec)
	return spec
}

func (s *specsV3) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.specs)
}
