package rule

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/addons/gateway/proxy/table"
)

// Serve implements table.Handler.
func (h *rule) Serve(w http.ResponseWriter, r *http.Request, m *table.Match) {
	switch {
	case h.RedirectHTTPS != 0 && r.TLS == nil:
		toHTTPS(h.RedirectHTTPS).serve(w, r, m)
	case len(h.sources) > 0 && !h.accepts(r.RemoteAddr):
		Respond(w, http.StatusForbidden)
	case h.filters.cors != nil && isPreflight(r): // browsers send it without credentials
		h.filters.cors.preflight(w, r)
	case h.users != nil && !h.users.check(r):
		h.users.deny(w)
	case h.MaxBodySize > 0 && r.ContentLength > h.MaxBodySize:
		Respond(w, http.StatusRequestEntityTooLarge)
	case h.filters.redirect != nil:
		h.filters.redirect.serve(w, r, m)
	default:
		h.forward(w, r, m)
	}
}

func (h *rule) accepts(remote string) bool {
	client, err := netip.ParseAddrPort(remote)
	return err == nil && slices.ContainsFunc(h.sources, func(p netip.Prefix) bool { return p.Contains(client.Addr().Unmap().WithZone("")) })
}

// forward sends a request to one of the backends.
func (h *rule) forward(w http.ResponseWriter, r *http.Request, m *table.Match) {
	t := h.choose(r)
	if t == nil || t.status != 0 {
		status := cmp.Or(h.Status, http.StatusInternalServerError)
		if t != nil {
			status = t.status
		}
		Respond(w, status)
		return
	}
	finishConnectionHeaders(r.Header)
	if t.external && !noteHop(r.Header) {
		Respond(w, http.StatusLoopDetected)
		return
	}
	if h.MaxBodySize > 0 && r.Body != nil && r.Body != http.NoBody {
		r.Body = http.MaxBytesReader(w, r.Body, h.MaxBodySize)
	}
	if h.RequestTimeout > 0 && r.Header["Upgrade"] == nil { // a WebSocket has no end
		ctx, cancel := context.WithTimeout(r.Context(), h.RequestTimeout)
		defer cancel()
		r = r.WithContext(ctx)
	}
	setForwarded(r, m)
	h.filters.change(r, m)
	t.filters.change(r, m)
	for _, mirrors := range [][]mirror{h.filters.mirrors, t.filters.mirrors} {
		if len(mirrors) > 0 {
			h.mirrors.send(r, mirrors)
		}
	}
	t.ServeHTTP(w, r)
}

// hop identifies the gateway in the header Via, and maxHops is how often a request may pass it.
const (
	hop     = "1.1 kelp-gateway"
	maxHops = 3
)

// noteHop notes that a request leaves the cluster. It returns false if the request has done so several
// times: an external name can lead to the gateway, and one request would occupy all connections.
func noteHop(h http.Header) bool {
	if strings.Count(strings.Join(h["Via"], ","), hop) >= maxHops {
		return false
	}
	h.Add("Via", hop)
	return true
}

// change applies the filters to a request.
func (f *filters) change(r *http.Request, m *table.Match) {
	for i := range f.request {
		f.request[i].apply(r.Header)
	}
	for i := range f.rewrites {
		f.rewrites[i].apply(r, m)
	}
}

// choose returns the backend for a request: that of the client's cookie, or a random one by weight.
// It returns nil if no backend gets requests.
func (h *rule) choose(r *http.Request) *target {
	if h.weights == 0 {
		return nil
	}
	if len(h.backends) == 1 {
		return h.backends[0]
	}
	if h.StickyCookie != "" {
		if cookie, err := r.Cookie(h.StickyCookie); err == nil {
			for _, t := range h.backends {
				if t.weight > 0 && t.up != nil && t.up.Has(cookie.Value) {
					return t
				}
			}
		}
	}
	n := rand.Uint32N(h.weights)
	for _, t := range h.backends {
		if n < t.weight {
			return t
		}
		n -= t.weight
	}
	return nil
}
