package rule

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Serve implements table.Handler.
func (h *rule) Serve(w http.ResponseWriter, r *http.Request, m *table.Match) {
	finishConnectionHeaders(r.Header)
	setForwarded(r, m)
	if len(h.steps) > 0 {
		x := &exchange{w: w, r: r, m: m, host: r.Host, sent: *r.URL}
		defer x.finish()
		if !x.run(h.steps) {
			return
		}
		w = x.w
	}
	if h.filters.redirect != nil {
		h.filters.redirect.serve(w, r, m)
	} else {
		h.forward(w, r, m)
	}
}

// forward sends a request to one of the backends.
func (h *rule) forward(w http.ResponseWriter, r *http.Request, m *table.Match) {
	t := h.choose(r)
	if t == nil || t.status != 0 {
		status := cmp.Or(h.Status, http.StatusInternalServerError)
		if t != nil {
			status = t.status
		}
		Reject(w, status, reasonWithoutBackend(status))
		return
	}
	if t.external && !noteHop(r.Header) {
		Reject(w, http.StatusLoopDetected, routing.Loop)
		return
	}
	if h.RequestTimeout > 0 && r.Header["Upgrade"] == nil { // a WebSocket has no end
		ctx, cancel := context.WithTimeout(r.Context(), h.RequestTimeout)
		defer cancel()
		r = r.WithContext(ctx)
	}
	matched := r.URL.Path
	h.filters.change(r, m)
	t.filters.change(r, m)
	if r.URL.Path != matched && table.HasDots(r.URL.Path) { // it could lead out of the new prefix
		Reject(w, http.StatusBadRequest, routing.BadRequest)
		return
	}
	for _, mirrors := range [][]mirror{h.filters.mirrors, t.filters.mirrors} {
		if len(mirrors) > 0 {
			h.mirrors.send(r, mirrors)
		}
	}
	t.ServeHTTP(w, r)
}

func reasonWithoutBackend(status int) routing.Reason {
	if status < http.StatusInternalServerError {
		return routing.FixedResponse
	}
	return routing.InvalidRoute
}

// Dial implements table.Dialer.
func (h *rule) Dial(ctx context.Context, decrypted bool) (net.Conn, error) {
	t := h.choose(&http.Request{}) // a connection has no cookie
	if t == nil || t.up == nil {
		return nil, backend.ErrNoEndpoint
	}
	if decrypted {
		return t.up.DialEncrypted(ctx)
	}
	return t.up.Dial(ctx)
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
	for _, t := range h.backends {
		if t.weight > 0 && t.up != nil && t.up.Sticky(r) != nil {
			return t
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
