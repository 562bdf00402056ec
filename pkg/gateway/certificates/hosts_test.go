package certificates

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestHostNamesOfHTTPSListeners(t *testing.T) {
	t.Parallel()
	listeners := []routing.Listener{
		{Parent: "Ingress", Name: "http", Protocol: routing.HTTP},
		{Parent: "Ingress", Name: "https", Protocol: routing.HTTPS, Certificates: []string{"shop"}},
		{Parent: "Gateway/web/main", Name: "tls", Protocol: routing.HTTPS, Hostname: "*.example.org"},
	}
	route := func(name string, issuer routing.Issuer, parent, listener string, hostnames ...string) routing.Route {
		return routing.Route{
			Kind: "Ingress", Namespace: "web", Name: name, Issuer: issuer, Created: time.Unix(int64(len(name)), 0),
			Attachments: []routing.Attachment{{Parent: parent, Listener: listener, Hostnames: hostnames}},
		}
	}
	routes := []routing.Route{
		route("younger", routing.IssuerInternal, "Ingress", "https", "a.example.com"),
		route("first", routing.IssuerACME, "Ingress", "https", "a.example.com", "shop.example.com"),
		route("plain", "", "Ingress", "http", "plain.example.com"),
		route("none", routing.IssuerNone, "Ingress", "https", "off.example.com"),
		route("any", "", "Ingress", "https"),
		route("route", "", "Gateway/web/main", "tls", "b.example.org"),
	}
	covered := func(l routing.Listener, name string) bool {
		return len(l.Certificates) > 0 && strings.HasPrefix(name, "shop")
	}
	var got []string
	for _, h := range hostsOf(listeners, routes, covered) {
		got = append(got, fmt.Sprintf("%s %s %s", h.name, h.issuer, h.object.name))
	}
	want := "*.example.org  main, a.example.com acme first, b.example.org  route"
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("got  %q\nwant %q", text, want)
	}
}

func TestOtherNamespacesCannotTurnOffCertificates(t *testing.T) {
	t.Parallel()
	attached := []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{"a.example.com"}}}
	routes := []routing.Route{
		{Namespace: "bank", Created: time.Unix(2, 0), Issuer: routing.IssuerNone, Attachments: attached},
		{Namespace: "shop", Created: time.Unix(1, 0), Attachments: attached},
	}
	listeners := []routing.Listener{{Parent: "Ingress", Name: "https", Protocol: routing.HTTPS}}
	got := hostsOf(listeners, routes, func(routing.Listener, string) bool { return false })
	if len(got) != 1 || got[0].issuer != routing.IssuerDefault || got[0].object.namespace != "shop" {
		t.Errorf("a newer Ingress of another namespace changes the certificate: %+v", got)
	}
}

func TestNamesThatACMEServersCanValidate(t *testing.T) {
	t.Parallel()
	public := config.Default().Gateway.ACME
	private, withCA := public, public
	private.Server, withCA.CAFile = "https://ca.corp.internal/acme/directory", "/etc/kelp/ca.crt"
	for name, want := range map[string][2]bool{ // by a public server, and by a private one
		"app.example.com":    {true, true},
		"app.github.io":      {true, true},
		"web":                {false, true},
		"web.local":          {false, true},
		"app.corp.internal":  {false, true},
		"*.example.com":      {false, false},
		"192.0.2.1":          {false, false},
		"2001:db8::1":        {false, false},
		"deep.a.example.org": {true, true},
	} {
		if got := [3]bool{canValidate(public, name), canValidate(private, name), canValidate(withCA, name)}; got != [3]bool{want[0], want[1], want[1]} {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
