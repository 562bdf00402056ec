package certificates

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestNamesBelowAWildcard(t *testing.T) {
	t.Parallel()
	ca, issue := newCA(t)
	settings := config.Default().Gateway.ACME
	settings.Email, settings.DNS.Provider = "admin@example.com", config.DNSHook
	internal, failed := issue(noon, Status{}), issue(noon, Status{Failure: &Failure{}})
	valid, expired := issue(noon, Status{Server: settings.Server}), issue(noon.Add(-91*day), Status{Server: settings.Server, Failure: &Failure{}})
	all, plain := host{name: "*.example.com"}, host{name: app}
	for name, c := range map[string]struct {
		wildcard      wildcard
		host          host
		own           certificate
		orders, keeps bool
	}{
		"no wildcard":                  {wildcard{}, plain, internal, true, true},
		"its first order is pending":   {wildcard{all, internal}, plain, internal, false, true},
		"it is issued":                 {wildcard{all, valid}, plain, failed, false, false},
		"it fails":                     {wildcard{all, failed}, plain, internal, true, true},
		"it fails, and was asked for":  {wildcard{all, failed}, host{name: app, asksForWildcard: true}, internal, false, true},
		"it has expired":               {wildcard{all, expired}, plain, internal, true, true},
		"it selects the internal CA":   {wildcard{host{name: all.name, issuer: routing.IssuerInternal}, internal}, plain, internal, true, true},
		"it was removed":               {wildcard{stored: valid}, plain, internal, true, false},
		"and the name's order fails":   {wildcard{stored: valid}, plain, failed, true, true},
		"the name has its own":         {wildcard{all, valid}, plain, valid, true, true},
		"the name selects internal CA": {wildcard{all, valid}, host{name: app, issuer: routing.IssuerInternal}, internal, false, true},
	} {
		v := view{now: noon, acme: settings, ca: leafOf(ca.Cert), hosts: []host{c.host}, stored: map[string]certificate{app: c.own}, wildcards: map[string]wildcard{app: c.wildcard}}
		v.stored, _ = v.certificates()
		if _, keeps := v.stored[app]; keeps != c.keeps || v.orders(c.host) != c.orders {
			t.Errorf("%s: orders %t, keeps its certificate %t", name, v.orders(c.host), keeps)
		}
		if _, changed := v.certificates(); changed {
			t.Errorf("%s: the next pass writes again", name)
		}
	}
}

func TestDomainsOfARouteAskForAWildcard(t *testing.T) {
	t.Parallel()
	attached := []routing.Attachment{{Hostnames: []string{app, "example.com"}}}
	got := hostsOf([]routing.Listener{{Protocol: routing.HTTPS}}, []routing.Route{{Attachments: attached, Domains: []string{"*.example.com"}}}, func(routing.Listener, string) bool { return false })
	if len(got) != 3 || got[0].name != "*.example.com" || !got[1].asksForWildcard || got[2].asksForWildcard {
		t.Errorf("the hosts are %+v", got)
	}
}

func TestWildcardsNeedAZoneWithDNS01(t *testing.T) {
	t.Parallel()
	settings := config.Default().Gateway.ACME
	settings.DNS = config.ACMEDNS{Provider: config.DNSHook, Zones: []string{"Example.com.", "corp.internal"}}
	for name, want := range map[string]bool{"*.example.com": true, "*.a.example.com": true, "*.myexample.com": false, "*.*.example.com": false, "*.corp.internal": false} {
		if got := canValidate(settings, name); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
