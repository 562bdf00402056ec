package listener

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyLocalWatchesAreUncompressed(t *testing.T) {
	t.Parallel()
	const watch = "/api/v1/pods?sendInitialEvents=true&watch=true"
	for _, c := range []struct{ client, path, want string }{
		{"127.0.0.1:4000", watch, ""},
		{"[::1]:4000", watch, ""},
		{"192.0.2.1:4000", watch, "gzip"},
		{"127.0.0.1:4000", "/api/v1/pods", "gzip"},
	} {
		r := httptest.NewRequest(http.MethodGet, c.path, nil)
		r.RemoteAddr = c.client
		r.Header.Set("Accept-Encoding", "gzip")
		skipLocalCompression(r)
		if got := r.Header.Get("Accept-Encoding"); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
