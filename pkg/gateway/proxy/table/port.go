package table

import (
	"net/http"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/internal/cow"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Port contains what the gateway serves on a port.
type Port struct {
	Protocol   routing.Protocol
	PublicPort int32
	exact      cow.Map[*Host]
	oneLabel   cow.Map[*Host] // by domain with a dot, such as .example.com
	wildcard   cow.Map[*Host]
	any        *Host
	hasHTTP    bool
}

// Host contains what the gateway serves for a hostname.
type Host struct {
	// Listeners contains the listener of each parent that accepts the hostname. Those with a more
	// specific hostname are first.
	Listeners []*routing.Listener
	// ChecksClients is set if a rule verifies the certificates of clients.
	ChecksClients bool
	// Stream gets the TLS connections, unless it is nil.
	Stream  *Stream
	matches []Match
	across  []Match // rules of Traefik that compete with the matches, by priority
}

// set sets the host of a hostname. If h is nil, it removes it.
func (p *Port) set(name string, h *Host) {
	hosts := &p.exact
	switch {
	case name == "":
		p.any = h
		return
	case name[0] == '?':
		hosts, name = &p.oneLabel, name[1:]
	case name[0] == '*':
		hosts, name = &p.wildcard, name[1:]
	}
	if h == nil {
		hosts.Delete(name)
	} else {
		hosts.Set(name, h)
	}
}

// Host returns the host for a name in lower case, or nil.
func (p *Port) Host(name string) *Host {
	if h := p.exact.Get(name); h != nil {
		return h
	}
	domain, first := name, true
	for {
		i := strings.IndexByte(domain, '.')
		if i < 0 {
			return p.any
		}
		if first {
			if h := p.oneLabel.Get(domain[i:]); h != nil {
				return h
			}
		}
		if h := p.wildcard.Get(domain[i:]); h != nil {
			return h
		}
		domain, first = domain[i+1:], false
	}
}

// HostOf returns the host for the server name of a TLS connection, or nil.
func (p *Port) HostOf(serverName string) *Host { return p.Host(normalize(serverName)) }

// ClientCAs returns the listener that decides which certificates clients need, or nil if they need
// none.
func (h *Host) ClientCAs() *routing.Listener {
	if h != nil {
		for _, l := range h.Listeners {
			if l.ClientCAs != "" {
				return l
			}
		}
	}
	return nil
}

// Find returns the match for a request. If there is none, it returns the status of the response.
func (p *Port) Find(r *http.Request) (*Match, int) {
	h := p.Host(NameOf(r.Host))
	if h == nil {
		return nil, http.StatusNotFound
	}
	path, other := cleanPath(r.URL)
	request := request{Request: r, path: path}
	found := h.find(&request)
	if other != "" {
		if request.path = other; !found.sameRule(h.find(&request)) {
			return nil, http.StatusBadRequest
		}
	}
	if request.steps > maxSteps {
		return nil, http.StatusRequestURITooLong
	}
	if r.TLS != nil && p.misdirected(r, h, found) {
		return nil, http.StatusMisdirectedRequest
	}
	if found == nil {
		return nil, http.StatusNotFound
	}
	return found, 0
}

func (h *Host) find(r *request) *Match {
	found := firstOf(h.matches, r)
	if len(h.across) == 0 {
		return found
	}
	return h.compete(r, found)
}

// firstOf returns the first match that accepts a request, or nil.
func firstOf(matches []Match, r *request) *Match {
	for i := range matches {
		if matches[i].accepts(r) {
			return &matches[i]
		}
	}
	return nil
}

func (m *Match) sameRule(other *Match) bool {
	return m == other || m != nil && other != nil && m.Route == other.Route && m.rule == other.rule
}

// misdirected reports whether the TLS connection of a request was accepted by another listener than
// the one that serves its host. Browsers reuse connections for all names in a certificate.
func (p *Port) misdirected(r *http.Request, h *Host, found *Match) bool {
	accepted := p.HostOf(r.TLS.ServerName)
	if found != nil && found.Listener.ClientCAs != "" {
		// The configuration of the listener can be newer than the connection.
		checked := accepted.ClientCAs()
		if checked == nil || checked.ClientCAs != found.Listener.ClientCAs || !found.Listener.ClientCertificateOptional && len(r.TLS.PeerCertificates) == 0 {
			return true
		}
	}
	if accepted == h || r.TLS.ServerName == "" {
		return false
	}
	for _, l := range h.Listeners {
		if (found == nil || found.Listener == l) && !accepted.has(l) {
			return true
		}
	}
	return false
}

func (h *Host) has(l *routing.Listener) bool {
	if h != nil {
		for _, other := range h.Listeners {
			if other == l {
				return true
			}
		}
	}
	return false
}
