package listener

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyNewPodsAndClaimsStartAnApplication(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		method, path string
		want         bool
	}{
		{http.MethodPost, "pods?fieldManager=kubectl-create", true},
		{http.MethodPost, "persistentvolumeclaims", true},
		{http.MethodGet, "pods", false},
		{http.MethodPost, "pods/web/exec", false},
		{http.MethodPost, "events", false},
	} {
		if got := startsApplication(httptest.NewRequest(c.method, "/api/v1/namespaces/shop/"+c.path, nil)); got != c.want {
			t.Errorf("%s %s: %t", c.method, c.path, got)
		}
	}
}
