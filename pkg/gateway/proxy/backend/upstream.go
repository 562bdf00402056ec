package backend

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// ErrNoEndpoint is the error for a backend without endpoints.
var ErrNoEndpoint = errors.New("the backend has no endpoints")

// patience is how long a request waits for another endpoint after all have failed. A Deployment can
// stop its last old pod before the gateway knows the new one.
const patience = time.Second

// Upstream sends the requests of a rule to a backend. It implements http.RoundTripper.
type Upstream struct {
	set     *Set
	fixed   *Endpoint // of a Service of type ExternalName
	clients *transports
	rule    *routing.Rule
	retries int
	probes  bool // whether silent endpoints are avoided until they answer
}

// NewUpstream returns the Upstream for a backend of a rule. The certificate is for backends that
// require one, or nil.
func NewUpstream(s *Services, c *Clients, rule *routing.Rule, b *routing.Backend, certificate *tls.Certificate) (*Upstream, error) {
	clients, err := c.transports(b, certificate)
	if err != nil {
		return nil, err
	}
	u := &Upstream{clients: clients, rule: rule}
	if rule.Retry != nil {
		u.retries = rule.Retry.Attempts
	}
	if b.Address != "" {
		u.fixed = newEndpoint(nil, b.Address)
	} else {
		u.set = s.Set(Port{b.Namespace, b.Service, b.PortName})
		u.probes = !s.DisableProbes
	}
	return u, nil
}

// pick returns the endpoint for the next attempt, or nil.
func (u *Upstream) pick(r *http.Request, failed []*Endpoint) *Endpoint {
	if u.fixed != nil {
		if len(failed) > 0 {
			return nil
		}
		return u.fixed
	}
	if e := u.Sticky(r); e != nil && len(failed) == 0 && !e.avoided() {
		return e
	}
	return u.set.pick(failed)
}

// RoundTrip implements http.RoundTripper.
func (u *Upstream) RoundTrip(r *http.Request) (response *http.Response, err error) {
	body, err := newBody(r, u.retries > 0)
	if err != nil {
		return nil, err
	}
	var failed []*Endpoint
	for retries := 0; ; {
		e := u.pick(r, failed)
		if e == nil && len(failed) > 0 {
			e = u.wait(r, failed)
		}
		if e == nil {
			return nil, cmp.Or(err, ErrNoEndpoint)
		}
		response, err = u.attempt(r, e, body)
		if err == nil && u.retries == 0 { // the usual case
			return u.stick(r, response, e), nil
		}
		o := outcome{idempotent: idempotent(r.Method), failures: len(failed), last: retries >= u.retries, canceled: r.Context().Err() != nil}
		if err != nil {
			o.fail(err)
		} else {
			o.retried = slices.Contains(u.rule.Retry.Statuses, response.StatusCode)
		}
		// A backend can respond before it has read the whole body.
		o.replayable = (o.broken || o.retried) && body.release()
		switch o.decide() {
		case finish:
			if err != nil {
				return nil, err
			}
			return u.stick(r, response, e), nil
		case failOver:
			failed = append(failed, e)
		case retry:
			retries++
			if err == nil {
				_, _ = io.CopyN(io.Discard, response.Body, 4096) // so that the connection can be used again
				_ = response.Body.Close()
			}
			if !pause(r.Context(), u.rule.Retry.Backoff) {
				return nil, context.Cause(r.Context())
			}
		}
	}
}

// wait returns an endpoint that has not failed, if one appears soon.
func (u *Upstream) wait(r *http.Request, failed []*Endpoint) *Endpoint {
	for end := time.Now().Add(patience); time.Now().Before(end) && pause(r.Context(), patience/20); {
		if e := u.pick(r, failed); e != nil {
			return e
		}
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) bool {
	poll.Pause(ctx, d)
	return ctx.Err() == nil
}
