package objects

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	// maxEntrance limits the length of a URL.
	maxEntrance = 200
	// anyName stands for the host of a site that takes all names.
	anyName = "kelp-gate.invalid"
)

// Entrance is a plain GET that a site accepts, or the TLS handshake of a TLSRoute, at a port of the gateway's pods.
type Entrance struct {
	URL  string
	Port int32
	// Protected is set if the gateway asks for a login there, or admits only some clients.
	Protected bool
}

// addEntrances gives each site its shortest URL for each scheme, and the URLs of its other rules. The scheme of a
// TLSRoute is tls.
func addEntrances(sites []Website, listeners []*routing.Listener, routes map[string]*routing.Route) {
	type key struct{ kind, namespace, name, scheme string }
	found := map[key][]Entrance{}
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		r := routes[name]
		for _, a := range r.Attachments {
			i := slices.IndexFunc(listeners, func(l *routing.Listener) bool { return l.Parent == a.Parent && l.Name == a.Listener })
			if i < 0 || r.Kind == "GRPCRoute" {
				continue
			}
			k := key{r.Kind, r.Namespace, r.Name, "https"}
			if listeners[i].Protocol == routing.HTTP {
				k.scheme = "http"
			}
			if listeners[i].TLSMode != "" {
				k.scheme = "tls"
			}
			for _, e := range entrancesOf(r, a, k.scheme) {
				e.Port = listeners[i].Port
				if len(e.URL) < maxEntrance {
					found[k] = append(found[k], e)
				}
			}
		}
	}
	for i, w := range sites {
		for _, scheme := range []string{"https", "http", "tls"} {
			list := found[key{w.Kind, w.Namespace, w.Name, scheme}]
			if len(list) == 0 {
				continue
			}
			slices.SortStableFunc(list, func(a, b Entrance) int { return cmp.Compare(len(a.URL), len(b.URL)) })
			if len(sites[i].Entrances) == 0 {
				sites[i].OtherPaths = list[1:]
			}
			sites[i].Entrances = append(sites[i].Entrances, list[0])
		}
	}
}

// entrancesOf returns an entrance for each match that needs only a path. Rules without backends count only if the
// route has no others.
func entrancesOf(r *routing.Route, a routing.Attachment, scheme string) (list []Entrance) {
	hasBackends := func(rule routing.Rule) bool { return len(rule.Backends) > 0 }
	anyHasBackends := slices.ContainsFunc(r.Rules, hasBackends)
	for _, rule := range r.Rules {
		if anyHasBackends && !hasBackends(rule) {
			continue
		}
		host := strings.Replace(cmp.Or(cmp.Or(rule.Hostnames...), cmp.Or(a.Hostnames...), anyName), "*", "www", 1)
		if len(rule.Matches) == 0 {
			rule.Matches = []routing.Match{{}}
		}
		for _, m := range rule.Matches {
			if cmp.Or(m.Method, http.MethodGet) == http.MethodGet && len(m.Headers)+len(m.Query) == 0 {
				address := url.URL{Scheme: scheme, Host: host, Path: pathOf(m.Path)}
				list = append(list, Entrance{URL: address.String(), Protected: isProtected(rule)})
			}
		}
	}
	return list
}

func isProtected(rule routing.Rule) bool {
	protects := func(s routing.Step) bool {
		return s.BasicAuth != nil || s.ForwardAuth != nil || s.ClientCertificate != nil || len(s.AllowedSources) > 0
	}
	return rule.BasicAuth != nil || len(rule.AllowedSources) > 0 || slices.ContainsFunc(rule.Steps, protects)
}

// pathOf returns a path that fits. Of a regular expression, that is a guess: the text with which it starts.
func pathOf(m *routing.ValueMatch) string {
	if m == nil {
		return "/"
	}
	if m.Type != routing.RegularExpression {
		return cmp.Or(m.Value, "/")
	}
	expression, err := regexp.Compile(strings.NewReplacer("(?i)", "", "(?i:", "(?:", "^", "").Replace(m.Value))
	if err != nil {
		return "/"
	}
	prefix, _ := expression.LiteralPrefix()
	return cmp.Or(prefix, "/")
}
