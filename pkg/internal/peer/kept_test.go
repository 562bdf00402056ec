package peer

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
)

func TestConnectionIsKeptUntilItFailsOrExpires(t *testing.T) {
	t.Parallel()
	hanging, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hang" {
			giveUp()
			<-r.Context().Done()
		}
		fmt.Fprintf(w, "%q", r.RemoteAddr)
	}))
	server.EnableHTTP2 = true
	if err := servehttp2.Enable(server.Config); err != nil {
		t.Fatal(err)
	}
	server.StartTLS()
	defer server.Close()
	connect := func() (Client, error) {
		return New(server.URL, server.Client().Transport.(*http.Transport).TLSClientConfig, 0), nil
	}
	var kept Kept
	connection := func() (address string) {
		if err := kept.Use(connect, func(c Client) error { return c.Call(t.Context(), http.MethodGet, "/", nil, &address) }); err != nil {
			t.Fatal(err)
		}
		return address
	}
	first := connection()
	if connection() != first {
		t.Error("the second request has a new connection")
	}
	if kept.Use(connect, func(c Client) error { return c.Call(hanging, http.MethodGet, "/hang", nil, nil) }) == nil {
		t.Fatal("a request without a response succeeded")
	}
	second := connection()
	if second == first {
		t.Error("the connection was kept after a failure")
	}
	kept.expires = time.Now()
	if connection() == second {
		t.Error("the connection was kept after its time")
	}
}
