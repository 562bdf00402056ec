package proxy

import (
	"net/http"
	"regexp"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// portSettings returns the settings of each port, with the proxies that all ports have.
func portSettings(listeners map[string]*routing.Listener, all routing.PortSettings) map[int32]routing.PortSettings {
	ports := map[int32]routing.PortSettings{}
	for _, l := range listeners {
		if l.Settings != nil {
			own := *l.Settings
			own.TrustedProxies = slices.Concat(all.TrustedProxies, own.TrustedProxies)
			own.ProxyProtocol = slices.Concat(all.ProxyProtocol, own.ProxyProtocol)
			ports[l.Port] = own
		} else if _, found := ports[l.Port]; !found {
			ports[l.Port] = all
		}
	}
	return ports
}

var challengePath = regexp.MustCompile(`^` + regexp.QuoteMeta(challengePrefix) + `[\w-]+$`)

// redirectStatus returns the status with which a port redirects a request to HTTPS, or 0. The statuses
// are those of Traefik. m is the match of the request, or nil.
func redirectStatus(s routing.PortSettings, r *http.Request, m *table.Match) int {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case !s.RedirectToHTTPS || r.TLS != nil || r.Host == "":
		return 0
	case s.UnknownProxies && forwardedFromHTTPS(r):
		return 0
	case reads && m != nil && challengePath.MatchString(r.URL.Path): // for a solver such as that of cert-manager
		return 0
	case reads && s.TemporaryRedirect:
		return http.StatusFound
	case reads:
		return http.StatusMovedPermanently
	case s.TemporaryRedirect:
		return http.StatusTemporaryRedirect
	}
	return http.StatusPermanentRedirect
}
