package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestErrorPageOfThePodIsQuoted(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprintf(w, "<style>p {}</style><h1>No database</h1>\n for %s", r.Host)
	}))
	defer server.Close()
	address := netip.MustParseAddrPort(server.Listener.Addr().String())
	for name, c := range map[string]struct {
		status         int
		podIP, network string
		quoted         bool
	}{
		"the same status":         {500, "127.0.0.1", "127.0.0.0/8", true},
		"another status":          {503, "127.0.0.1", "127.0.0.0/8", false},
		"not the pod's address":   {500, "127.0.0.2", "127.0.0.0/8", false},
		"outside the pod network": {500, "127.0.0.1", "10.42.0.0/16", false},
	} {
		e := healthy()
		addSite(&e).Endpoints[0] = objects.Endpoint{Pod: "web", IP: "127.0.0.1", Port: int32(address.Port()), Ready: true}
		e.Cluster.Pods[0].Status.PodIP = c.podIP
		e.Cluster.Websites[0].Hosts = []objects.Host{{Name: "shop.test"}}
		e.Config.Network.ClusterCIDRs = []netip.Prefix{netip.MustParsePrefix(c.network)}
		e.Traffic.Outcomes = routing.RecentOutcomes{"Ingress/shop/web": {Requests: 9, Failed: 9, Status: c.status}}
		r := Diagnose(e)
		r.addPages(t.Context())
		if text := printed(t, r); strings.Contains(text, `says "No database for shop.test"`) != c.quoted {
			t.Errorf("%s: want a quote %t, got:\n%s", name, c.quoted, text)
		}
	}
}
