package manifests

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

func TestAPIServiceWaitsUntilTheAggregatorHasDroppedTheOldOne(t *testing.T) {
	t.Parallel()
	for listed, want := range map[string]error{
		`{"version": "v1beta1", "freshness": "Current"}`: errDeleting,
		`{"version": "v1beta1", "freshness": "Stale"}`:   errDeleting,
		`{"version": "v2", "freshness": "Current"}`:      nil,
	} {
		routes := http.NewServeMux() // the APIService is not found
		routes.HandleFunc("/{root}", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", discovery.AcceptV2)
			_, _ = fmt.Fprintf(w, `{"items": [{"metadata": {"name": "metrics.k8s.io"}, "versions": [%s]}]}`, listed)
		})
		server := httptest.NewServer(routes)
		t.Cleanup(server.Close)
		api := &rest.Config{Host: server.URL}
		c := client{packaged: true, groups: discovery.NewDiscoveryClientForConfigOrDie(api)}
		ref := Ref{Group: "apiregistration.k8s.io", Version: "v1", Kind: "APIService", Name: "v1beta1.metrics.k8s.io"}
		services := dynamic.NewForConfigOrDie(api).Resource(schema.GroupVersionResource{Group: ref.Group, Version: ref.Version, Resource: "apiservices"})
		if err := c.removeRemote(t.Context(), services, stubOf(ref)); !errors.Is(err, want) {
			t.Errorf("with %s in the discovery: %v, want %v", listed, err, want)
		}
	}
}
