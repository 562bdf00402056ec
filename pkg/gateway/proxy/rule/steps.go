package rule

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// step is a compiled routing.Step. It returns false if it has answered the request.
type step func(*exchange) bool

// run runs steps until one answers the request, and reports whether none has.
func (x *exchange) run(steps []step) bool {
	return !slices.ContainsFunc(steps, func(s step) bool { return !s(x) })
}

func (c *Compiler) steps(list []routing.Step) ([]step, error) {
	var steps []step
	for i, from := range list {
		s, err := c.step(from)
		for c := from.When; err == nil && c != nil; c = c.And {
			s, err = when(c, s)
		}
		if err != nil {
			return nil, fmt.Errorf("step %d: %w", i+1, err)
		}
		steps = append(steps, s)
	}
	return steps, nil
}

func (c *Compiler) step(s routing.Step) (step, error) {
	switch {
	case s.Respond != nil:
		return respond(s.Respond), nil
	case s.RedirectURL != nil:
		return redirectURL(s.RedirectURL)
	case s.ReplacePath != nil:
		return replacePath(s.ReplacePath)
	case s.SetURI != "":
		return setURI(s.SetURI), nil
	case s.RequestHeaders != nil:
		return requestHeaders(s.RequestHeaders), nil
	case s.ResponseHeaders != nil:
		return responseHeaders(s.ResponseHeaders), nil
	case s.CORS != nil:
		return newCORS(s.CORS).step, nil
	case s.Compress != nil:
		return compress(s.Compress), nil
	case s.MaxBodySize > 0:
		return limitBody(s.MaxBodySize), nil
	case len(s.AllowedSources) > 0:
		return allowSources(s.AllowedSources)
	case s.BasicAuth != nil:
		u, err := newUsers(s.BasicAuth)
		return u.step, err
	case s.ForwardAuth != nil:
		return c.forwardAuth(s.ForwardAuth)
	case s.ClientCertificate != nil:
		return clientCertificate(s.ClientCertificate)
	case s.RateLimit != nil:
		return c.rateLimit(s.RateLimit)
	case s.ErrorPage != nil:
		return c.errorPage(s.ErrorPage)
	case s.Optional:
		return func(*exchange) bool { return true }, nil
	}
	return nil, errors.New("it needs a newer version of the gateway") // it may limit access
}

// when limits a step to the requests that fulfill a condition. A path is compared in its decoded form,
// so that a client cannot avoid the step with another encoding.
func when(c *routing.Condition, s step) (step, error) {
	pattern, err := routing.CompileExpression(c.Pattern, false)
	isPath := c.Subject == "${uri}"
	return func(x *exchange) bool {
		subject := table.Resolve(x.r.URL.Path)
		if !isPath {
			subject = x.expand(c.Subject)
		}
		groups := pattern.FindStringSubmatch(subject)
		if (groups == nil) != c.Not {
			return true
		}
		for i := 0; isPath && i < len(groups); i++ {
			groups[i] = escapePath(groups[i])
		}
		x.groups = groups
		return s(x)
	}, err
}

func respond(r *routing.Response) step {
	return func(x *exchange) bool {
		switch {
		case r.Location != "":
			return x.redirect(r.Status, x.expand(r.Location))
		case r.Body == "" && r.Status >= http.StatusBadRequest:
			return x.reject(r.Status, routing.FixedResponse)
		}
		x.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		x.w.Header().Set("X-Content-Type-Options", "nosniff")
		x.w.WriteHeader(r.Status)
		_, _ = io.WriteString(x.w, x.expand(r.Body)) // the client may have left
		return false
	}
}

func requestHeaders(edits []routing.HeaderEdit) step {
	return func(x *exchange) bool {
		x.edit(x.r.Header, edits, 0)
		takeHost(x.r)
		return true
	}
}

// takeHost applies the header Host, which Go ignores.
func takeHost(r *http.Request) {
	if host := r.Header["Host"]; len(host) > 0 {
		r.Host = host[0]
		delete(r.Header, "Host")
	}
}

func responseHeaders(edits []routing.HeaderEdit) step {
	return func(x *exchange) bool {
		x.onResponse(func(h http.Header, status int) { x.edit(h, edits, status) })
		return true
	}
}

func limitBody(size int64) step {
	return func(x *exchange) bool {
		if x.r.ContentLength > size {
			return x.reject(http.StatusRequestEntityTooLarge, routing.BodyTooLarge)
		}
		if x.r.ContentLength < 0 {
			x.r.Body = http.MaxBytesReader(x.w, x.r.Body, size)
		}
		return true
	}
}

func allowSources(cidrs []string) (step, error) {
	sources, err := table.ParseSources(cidrs)
	return func(x *exchange) bool {
		return sources.Contains(x.r) || x.reject(http.StatusForbidden, routing.AddressDenied)
	}, err
}

// networkOf returns what identifies a client for limits. One with IPv6 has a whole network.
func networkOf(r *http.Request) string {
	client := clientOf(r)
	if a, err := netip.ParseAddr(client); err == nil && strings.Contains(client, ":") && !a.Is4In6() {
		return netip.PrefixFrom(a, 64).Masked().String()
	}
	return client
}
