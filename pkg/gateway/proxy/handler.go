package proxy

import (
	"io"
	"net/http"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/rule"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const challengePrefix = "/.well-known/acme-challenge/"

// ServeHTTP serves a request that a client sent to the port.
func (p *port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := p.current.Load()
	settings := s.settings[p.number]
	if trustedProxies(settings.TrustedProxies).restore(r) {
		r = rule.FromTrustedProxy(r)
	}
	recorder := p.metrics.Record(w, r, p.accessLog)
	p.active.Add(1)
	defer func() {
		recorder.Done()
		p.active.Add(-1)
	}()
	if p.draining.Load() && r.ProtoMajor < 3 {
		recorder.Header()["Connection"] = closeConnection // the next request goes to another pod
	}
	if r.Method == http.MethodConnect || r.Method == http.MethodTrace { // for forward proxies, and insecure
		rule.Reject(recorder, http.StatusMethodNotAllowed, routing.BadRequest)
		return
	}
	if r.URL.Opaque != "" { // such as GET x:admin, whose path no rule could check
		rule.Reject(recorder, http.StatusBadRequest, routing.BadRequest)
		return
	}
	if !validHost(r.Host) {
		rule.Reject(recorder, http.StatusBadRequest, routing.BadRequest)
		return
	}
	delete(r.Header, "Host") // HTTP/3 keeps it, and steps would take it for a new host
	if strings.HasPrefix(r.URL.Path, challengePrefix) && r.TLS == nil {
		if response, ok := s.challenges[table.NameOf(r.Host)+r.URL.Path]; ok {
			_, _ = io.WriteString(recorder, response) // the client may have left
			return
		}
	}
	t := s.table.Port(p.number)
	if t == nil {
		rule.Reject(recorder, http.StatusNotFound, routing.NoRoute)
		return
	}
	if r.TLS != nil && r.ProtoMajor < 3 {
		recorder.Header()["Alt-Svc"] = s.altSvc[p.number]
	}
	m, status := t.Find(r)
	if redirect := redirectStatus(settings, r, m); redirect != 0 {
		rule.RedirectToHTTPS(recorder, r, redirect)
		return
	}
	if m == nil {
		if status == http.StatusMisdirectedRequest && r.ProtoMajor == 1 {
			recorder.Header()["Connection"] = closeConnection
		}
		rule.Reject(recorder, status, unmatched[status])
		return
	}
	recorder.SetRoute(m.Route.Metrics)
	if settings.Closed && !m.OnlyChallenges() {
		rule.Reject(recorder, http.StatusServiceUnavailable, routing.InvalidRoute)
		return
	}
	if p.accessLog != nil {
		r = r.WithContext(backend.ReportEndpoint(r.Context(), &recorder.Endpoint))
	}
	m.Serve(recorder, r)
}

var closeConnection = []string{"close"}

// unmatched has the reasons for the statuses of table.Port.Find.
var unmatched = map[int]routing.Reason{
	http.StatusBadRequest: routing.BadRequest, http.StatusNotFound: routing.NoRoute, http.StatusMisdirectedRequest: routing.Misdirected,
}
