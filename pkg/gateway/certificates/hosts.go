package certificates

import (
	"cmp"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// object is an Ingress, a Gateway or a route of the Gateway API.
type object struct{ kind, namespace, name string }

// host is a name that needs an automatic certificate.
type host struct {
	name   string
	issuer routing.Issuer
	object object // the first object with this name, which gets the events
	// asksForWildcard is set if that object or its listener also has the wildcard that matches the name.
	asksForWildcard bool
}

// hostsOf returns the host names of HTTPS listeners for which covered returns false, sorted by name.
// The oldest route that selects an issuer decides, but only about names of its namespace: others could
// otherwise turn off the certificate of a website.
func hostsOf(listeners []routing.Listener, routes []routing.Route, covered func(l routing.Listener, name string) bool) []host {
	routes = slices.SortedFunc(slices.Values(routes), func(a, b routing.Route) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	found := map[string]host{}
	add := func(l routing.Listener, h host) {
		if h.name == "" || covered(l, h.name) {
			return
		}
		if old, exists := found[h.name]; exists {
			if old.object.namespace != h.object.namespace {
				return
			}
			h.object, h.issuer, h.asksForWildcard = old.object, cmp.Or(old.issuer, h.issuer), old.asksForWildcard
		}
		found[h.name] = h
	}
	listeners = slices.DeleteFunc(slices.Clone(listeners), func(l routing.Listener) bool {
		return l.Protocol != routing.HTTPS || l.TLSMode == routing.Passthrough
	})
	for _, r := range routes {
		for _, l := range listeners {
			names := hostnamesOn(l, r)
			wildcards := slices.DeleteFunc(append([]string{l.Hostname}, names...), func(name string) bool { return !strings.HasPrefix(name, "*.") })
			for _, name := range names {
				asks := len(wildcards) > 0 && slices.Contains(wildcards, wildcardOf(name))
				add(l, host{name: name, issuer: cmp.Or(r.Issuer, l.Issuer), object: object{r.Kind, r.Namespace, r.Name}, asksForWildcard: asks})
			}
		}
	}
	for _, l := range listeners {
		if parent := strings.Split(l.Parent, "/"); len(parent) == 3 {
			add(l, host{name: l.Hostname, issuer: l.Issuer, object: object{parent[0], parent[1], parent[2]}})
		}
	}
	maps.DeleteFunc(found, func(_ string, h host) bool { return h.issuer == routing.IssuerNone })
	return slices.SortedFunc(maps.Values(found), func(a, b host) int { return cmp.Compare(a.name, b.name) })
}

// hostnamesOn returns the names for which a route needs certificates on a listener.
func hostnamesOn(l routing.Listener, r routing.Route) []string {
	var names []string
	for _, a := range r.Attachments {
		if a.Parent == l.Parent && a.Listener == l.Name {
			names = slices.Concat(names, a.Hostnames, r.Domains)
		}
	}
	return names
}

// canValidate reports whether an ACME server can validate a name. Wildcards need DNS-01. Public servers
// accept only names below a public suffix, so neither web nor web.local.
func canValidate(acme config.ACME, name string) bool {
	if usesDNS(acme.DNS, name) {
		name = strings.TrimPrefix(name, "*.")
	}
	if _, err := netip.ParseAddr(name); err == nil || strings.Contains(name, "*") {
		return false
	}
	server, err := url.Parse(acme.Server)
	return isPublic(name) || acme.CAFile != "" || err == nil && !isPublic(server.Hostname())
}

func isPublic(name string) bool {
	suffix, icann := publicsuffix.PublicSuffix(name)
	return strings.Contains(name, ".") && (icann || strings.Contains(suffix, "."))
}
