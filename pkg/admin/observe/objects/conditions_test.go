package objects

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

// Flux serves OCIRepositories in another version than GitRepositories. The other add-ons are not installed.
func TestUnreadyObjectsAreListedInAnyVersion(t *testing.T) {
	t.Parallel()
	const (
		group  = "/apis/source.toolkit.fluxcd.io"
		object = `{"kind": "OCIRepository", "metadata": {"name": %q}, "spec": {"suspend": %t}, "status": {"conditions": [{"type": "Ready", "status": %q}]}}`
	)
	items := []string{fmt.Sprintf(object, "broken", false, "False"), fmt.Sprintf(object, "suspended", true, "False"), fmt.Sprintf(object, "good", false, "True")}
	pages := map[string]string{
		group:                              `{"kind": "APIGroup", "apiVersion": "v1", "name": "source.toolkit.fluxcd.io", "versions": [{"version": "v1"}, {"version": "v1beta2"}]}`,
		group + "/v1beta2/ocirepositories": `{"kind": "List", "apiVersion": "v1", "items": [` + strings.Join(items, ",") + `]}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pages[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, pages[r.URL.Path])
	}))
	defer server.Close()
	client, err := For(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if list, err := client.ListUnready(t.Context()); err != nil || len(list) != 1 || list[0].String() != "OCIRepository broken" {
		t.Errorf("got %v and the error %v", list, err)
	}
}
