package apiserver

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emicklei/go-restful/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/openapi"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/mux"
	"k8s.io/apiserver/pkg/server/routes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/kube-aggregator/pkg/controllers/openapi/aggregator"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/handler3"
	"k8s.io/kube-openapi/pkg/validation/spec"
	generated "k8s.io/kubernetes/pkg/generated/openapi"
)

// describedAPI has two group versions, and counts how often the definitions of all types are generated.
type describedAPI struct {
	container *restful.Container
	config    genericapiserver.Config
	generated atomic.Int32
}

func newDescribedAPI() *describedAPI {
	a := &describedAPI{container: restful.NewContainer()}
	for path, kind := range map[string]any{"/api/v1": corev1.Pod{}, "/apis/apps/v1": appsv1.Deployment{}} {
		service := new(restful.WebService).Path(path).Produces("application/json").Consumes("application/json")
		a.container.Add(service.Route(service.DELETE("/objects").Operation("deleteObjects").To(func(*restful.Request, *restful.Response) {}).
			Reads(metav1.DeleteOptions{}).Returns(http.StatusOK, "OK", kind)))
	}
	definitions := func(ref common.ReferenceCallback) map[string]common.OpenAPIDefinition {
		a.generated.Add(1)
		return generated.GetOpenAPIDefinitions(ref)
	}
	namer := openapi.NewDefinitionNamer(scheme.Scheme)
	a.config.OpenAPIConfig = genericapiserver.DefaultOpenAPIConfig(definitions, namer)
	a.config.OpenAPIConfig.Info.Version = "test"
	a.config.OpenAPIV3Config = genericapiserver.DefaultOpenAPIV3Config(definitions, namer)
	a.generated.Store(0)
	return a
}

func getSpec(h http.Handler, url, accept string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, url, nil)
	r.Header.Set("Accept", accept)
	h.ServeHTTP(w, r)
	return w
}

// elapse advances the clock of a bubble, and waits for the timers that fire.
func elapse(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestVersion3IsThatOfUpstreamAndGeneratedOnDemand(t *testing.T) {
	t.Parallel()
	stock, upstream := newDescribedAPI(), mux.NewPathRecorderMux("upstream")
	routes.OpenAPI{V3Config: stock.config.OpenAPIV3Config}.InstallV3(stock.container, upstream)
	list := getSpec(upstream, openAPIv3, "").Body.String()
	var discovery handler3.OpenAPIV3Discovery
	if err := json.Unmarshal([]byte(list), &discovery); err != nil || len(discovery.Paths) != 2 {
		t.Fatalf("upstream lists %s: %v", list, err)
	}
	synctest.Test(t, func(t *testing.T) {
		api := newDescribedAPI()
		deferOpenAPI(&api.config)
		s := newSpecsV3(api.container, api.config.OpenAPIV3Config)
		if code := getSpec(s, openAPIv3, "").Code; code != http.StatusServiceUnavailable {
			t.Errorf("status %d before the start", code)
		}
		s.start()
		var client atomic.Bool
		go func() {
			getSpec((&openAPISpecs{v3: s}).guard(http.NotFoundHandler()), openAPIv3+"/api/v1", "")
			client.Store(true)
		}()
		if synctest.Wait(); client.Load() {
			t.Error("a client did not wait until the aggregator had the list")
		}
		if got := getSpec(s, openAPIv3, "").Body.String(); got != list {
			t.Errorf("the list is %s, want %s", got, list)
		}
		if synctest.Wait(); !client.Load() {
			t.Error("a client still waits")
		}
		for _, step := range []struct {
			after     time.Duration
			generated int32
		}{{0, 2}, {specLifetime - time.Second, 2}, {specLifetime - time.Second, 2}, {specLifetime, 4}} {
			elapse(step.after)
			for _, path := range discovery.Paths {
				got := getSpec(s, path.ServerRelativeURL, "")
				if got.Code != http.StatusOK || got.Body.String() != getSpec(upstream, path.ServerRelativeURL, "").Body.String() {
					t.Errorf("%s has status %d, or differs from that of upstream", path.ServerRelativeURL, got.Code)
				}
			}
			if got := api.generated.Load(); got != step.generated {
				t.Errorf("after %s more, %d specs were generated, want %d", step.after, got, step.generated)
			}
		}
		if code := getSpec(s, openAPIv3+"/apis/unknown/v1", "").Code; code != http.StatusNotFound {
			t.Errorf("status %d for an unknown group", code)
		}
	})
}

// delegate is a server with one handler.
type delegate struct {
	genericapiserver.DelegationTarget
	handler http.Handler
}

func (d delegate) UnprotectedHandler() http.Handler { return d.handler }
func (delegate) ListedPaths() []string              { return []string{openAPIv2} }

// aggregateV2 returns upstream's aggregator with one source, behind guard.
func aggregateV2(t *testing.T, config *common.Config, part http.Handler) (http.Handler, *specV2) {
	t.Helper()
	paths := mux.NewPathRecorderMux("aggregator")
	s := newSpecV2(paths)
	source := delegate{genericapiserver.NewEmptyDelegate(), s.source(part)}
	if _, err := aggregator.BuildAndRegisterAggregator(&aggregator.Downloader{}, source, nil, config, paths); err != nil {
		t.Fatal(err)
	}
	s.start()
	return (&openAPISpecs{v2: s}).guard(paths), s
}

func TestVersion2IsGeneratedAgainAfterItsRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api := newDescribedAPI()
		deferOpenAPI(&api.config)
		served, s := aggregateV2(t, api.config.OpenAPIConfig, generatedV2(api.container, api.config.OpenAPIConfig))
		api.generated.Store(0)
		text, binary := getSpec(served, openAPIv2, "").Body.String(), getSpec(served, openAPIv2, protobufV2).Body.String()
		if !strings.Contains(text, "io.k8s.api.apps.v1.DeploymentSpec") || !strings.Contains(binary, "io.k8s.api.apps.v1.DeploymentSpec") {
			t.Fatalf("the spec has no Deployments: %.200s", text)
		}
		check := func(when string, generated int32) {
			t.Helper()
			if getSpec(served, openAPIv2, protobufV2).Body.String() != binary || getSpec(served, openAPIv2, "").Body.String() != text {
				t.Errorf("%s, the spec is another one", when)
			}
			if got := api.generated.Load(); got != generated {
				t.Errorf("%s, it was generated %d times, want %d", when, got, generated)
			}
		}
		elapse(specLifetime - time.Second)
		check("before its release", 1)
		s.clients.RLock()
		elapse(specLifetime)
		s.clients.RUnlock()
		check("after a slow client", 1)
		elapse(specLifetime)
		check("after its release", 2)
	})
}

// The test is not parallel, because it measures the heap.
func TestAggregatorReleasesVersion2(t *testing.T) {
	const size = 8 << 20
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools of buffers
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	served, s := aggregateV2(t, newDescribedAPI().config.OpenAPIConfig, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		large := spec.Definitions{"large": *spec.StringProperty().WithDescription(strings.Repeat("x", size))}
		_ = json.NewEncoder(w).Encode(spec.Swagger{SwaggerProps: spec.SwaggerProps{Paths: &spec.Paths{}, Definitions: large}})
	}))
	defer s.unused.Stop()
	before := heap()
	getSpec(served, openAPIv2, protobufV2)
	if kept := heap() - before; kept < size {
		t.Fatalf("the aggregator keeps only %d bytes: is specV2 still needed?", kept)
	}
	s.release()
	if kept := heap() - before; kept > size/2 {
		t.Errorf("the aggregator keeps %d bytes after the release", kept)
	}
	runtime.KeepAlive(served)
}
