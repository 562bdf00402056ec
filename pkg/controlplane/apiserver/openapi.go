package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/emicklei/go-restful/v3"
	"k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/common/restfuladapter"
)

const (
	openAPIv2 = "/openapi/v2"
	openAPIv3 = "/openapi/v3"
	// specLifetime is how long specs stay in memory after the last request for one.
	specLifetime = time.Minute
	// specTimeout limits how long clients wait for the list of specs. It is usually ready a second
	// after the server.
	specTimeout = 30 * time.Second
)

// openAPISpecs are the OpenAPI specs of the built-in and the custom resources, which are generated for the requests
// that need them and released afterwards. Clients get them from upstream's aggregator, together with those of
// aggregated APIs.
//
// Upstream (Kubernetes 1.37) generates all specs before it serves requests, which takes a third of the
// time until a node is ready, and keeps them. Remove it when upstream releases them. TestControlPlane
// reads all specs, and TestAggregatorReleasesVersion2 uses the aggregator.
type openAPISpecs struct {
	v2     *specV2
	v3     *specsV3
	custom *customSpecs
}

// deferOpenAPI prevents one of upstream's servers from generating specs. It must be called before the
// configuration is completed.
func deferOpenAPI(server *genericapiserver.Config) {
	server.SkipOpenAPIInstallation = true
	// Upstream would set these to closures that refer to the definitions of all types.
	server.OpenAPIConfig.GetOperationIDAndTagsFromRoute = operationOf
	server.OpenAPIV3Config.GetOperationIDAndTagsFromRoute = operationOf
}

func operationOf(route common.Route) (id string, tags []string, err error) {
	adapter, ok := route.(*restfuladapter.RouteAdapter)
	if !ok {
		return "", nil, fmt.Errorf("route %s has unknown type %T", route.Path(), route)
	}
	return openapi.GetOperationIDAndTags(adapter.Route)
}

// newOpenAPISpecs installs the specs in the server of the built-in resources, to which the
// aggregator delegates. It must be called before the aggregator is prepared.
func newOpenAPISpecs(config *genericapiserver.Config, aggregator, builtin *genericapiserver.GenericAPIServer) (*openAPISpecs, error) {
	definitions, ok := builtin.NextDelegate().(*genericapiserver.GenericAPIServer)
	if !ok {
		return nil, fmt.Errorf("server of the built-in resources delegates to unknown type %T", builtin.NextDelegate())
	}
	client, err := clientset.NewForConfig(builtin.LoopbackClientConfig)
	if err != nil {
		return nil, fmt.Errorf("create client for CustomResourceDefinitions: %w", err)
	}
	container := routesOf(builtin, definitions)
	s := &openAPISpecs{
		v2: newSpecV2(aggregator.Handler.NonGoRestfulMux), v3: newSpecsV3(container, config.OpenAPIV3Config),
		custom: newCustomSpecs(newDefinitionIndex(client)),
	}
	paths := builtin.Handler.NonGoRestfulMux
	paths.Handle(openAPIv2, s.v2.source(generatedV2(container, config.OpenAPIConfig)))
	paths.Handle(openAPIv3, s.v3)
	paths.HandlePrefix(openAPIv3+"/", s.v3)
	paths = definitions.Handler.NonGoRestfulMux
	paths.Handle(openAPIv2, s.v2.source(http.HandlerFunc(s.custom.serveV2)))
	paths.HandleFunc(openAPIv3, s.custom.serveList)
	paths.HandlePrefix(openAPIv3+"/", http.HandlerFunc(s.custom.serveV3))
	return s, nil
}

// routesOf returns the routes of some servers, which never change.
func routesOf(servers ...*genericapiserver.GenericAPIServer) *restful.Container {
	all := restful.NewContainer()
	seen := map[string]bool{}
	for _, server := range servers {
		for _, service := range server.Handler.GoRestfulContainer.RegisteredWebServices() {
			if !seen[service.RootPath()] {
				seen[service.RootPath()] = true
				all.Add(service)
			}
		}
	}
	return all
}

// start must be called after the aggregator is prepared, and before it runs.
func (s *openAPISpecs) start() {
	s.v2.start()
	s.v3.start()
}

// guard returns the handler through which all requests of clients must pass. It delays those for
// version 3 until the aggregator has the list of specs.
func (s *openAPISpecs) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case path == openAPIv2:
			s.v2.clients.RLock()
			defer s.v2.clients.RUnlock()
		case path == openAPIv3 || strings.HasPrefix(path, openAPIv3+"/"):
			waitUntilClosed(r.Context(), specTimeout, s.v3.listed)
		}
		next.ServeHTTP(w, r)
	})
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

// stoppedTimer returns a timer that calls do after each Reset.
func stoppedTimer(do func()) *time.Timer {
	timer := time.AfterFunc(time.Hour, do)
	timer.Stop()
	return timer
}
