package apiserver

import (
	"io"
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

	"github.com/kelp-project/kelp/pkg/process"
)

// protobufV2 is the media type in which kubectl requests version 2.
const protobufV2 = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"

// specV2 makes the aggregator release the spec of version 2. For each request, the aggregator asks
// its sources whether their parts have changed, and it keeps the last parts and what it has merged
// from them. So a request for which the sources return empty parts frees all of that.
type specV2 struct {
	aggregator http.Handler // without authentication
	unused     *time.Timer  // calls release
	// clients is locked for reading during each request of a client, which must not get empty parts.
	clients   sync.RWMutex
	releasing atomic.Bool
}

func newSpecV2(aggregator http.Handler) *specV2 {
	s := &specV2{aggregator: aggregator}
	s.unused = stoppedTimer(s.release)
	return s
}

// source returns the handler from which the aggregator reads a part.
func (s *specV2) source(part http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.releasing.Load() {
			_, _ = io.WriteString(w, "{}") // to memory
			return
		}
		s.unused.Reset(specLifetime)
		part.ServeHTTP(w, r)
	})
}

func (s *specV2) release() {
	if !s.clients.TryLock() { // with Lock, one slow client would block all others
		s.unused.Reset(specLifetime)
		return
	}
	defer s.clients.Unlock()
	s.mergeEmpty(protobufV2) // the aggregator converts it from JSON, so this replaces both
}

// start must be called before the first request. The aggregator keeps its first parts for ever, to use
// them if a source fails.
func (s *specV2) start() { s.mergeEmpty("application/json") }

// mergeEmpty requests the spec while the sources return empty parts.
func (s *specV2) mergeEmpty(mediaType string) {
	s.releasing.Store(true)
	defer s.releasing.Store(false)
	request := &http.Request{Method: http.MethodHead, URL: &url.URL{Path: openAPIv2}, Header: http.Header{"Accept": {mediaType}}}
	_ = serveDirectly(s.aggregator, responsewriter.NewInMemoryResponseWriter(), request) // at worst, the spec stays in memory
}

// expectVersion2 must be called before a part is generated. Upstream's builder and aggregator allocate about ten times
// as much as they keep, within a second. The collector would take that for load, and let the heap double.
func expectVersion2() { process.ExpectLastingData() }

// generatedV2 returns a handler that generates the spec for each request, unless the client has it.
func generatedV2(container *restful.Container, config *common.Config) http.Handler {
	var etag atomic.Value // the spec never changes
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if has := r.Header.Get("If-None-Match"); has != "" && has == etag.Load() {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		expectVersion2()
		spec, own := mux.NewPathRecorderMux("openapi-v2"), *config // upstream writes defaults to it
		routes.OpenAPI{Config: &own}.InstallV2(container, spec)
		spec.ServeHTTP(w, r)
		etag.Store(w.Header().Get("Etag"))
	})
}
