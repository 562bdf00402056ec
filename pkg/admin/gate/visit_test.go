package gate

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

func TestSitesAreRequestedOnlyAtTheGateway(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.TLS.ServerName + " " + r.Host + r.URL.Path {
		case "shop.invalid shop.invalid/":
			http.Redirect(w, r, "/followed", http.StatusFound)
		case "blog.invalid blog.invalid/":
			w.WriteHeader(http.StatusBadGateway)
		default:
			t.Errorf("a request for %s%s", r.Host, r.URL)
		}
	}))
	defer server.Close()
	at := netip.MustParseAddrPort(server.Listener.Addr().String())
	g := Gate{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}}
	port := int32(at.Port())
	visits := visitsOf(cluster.Seen{}, objects.Website{Entrances: []objects.Entrance{{URL: "https://shop.invalid/", Port: port}, {URL: "https://blog.invalid/", Port: port}}})
	seen, err := g.visitAll(t.Context(), visits, []gatewayPod{{node: "one", address: at.Addr()}})
	if err != nil || seen[0].Status != http.StatusFound || seen[0].Fault != "" || !strings.HasSuffix(seen[1].Fault, "answers 502 on one") {
		t.Errorf("the gate sees %+v, %v", seen, err)
	}
	if _, err := g.visitAll(t.Context(), visits, []gatewayPod{{node: "liar"}}); err == nil {
		t.Error("a gateway outside the pod network is no lack of evidence")
	}
}
