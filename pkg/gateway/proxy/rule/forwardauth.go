package rule

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	// authTimeout limits a request to an authentication service.
	authTimeout = time.Minute
	// maxAuthBody is the largest page of such a service that a client gets.
	maxAuthBody = 4 << 20
)

// forwardAuth is a compiled routing.ForwardAuth.
type forwardAuth struct {
	*routing.ForwardAuth
	transport http.RoundTripper
	pattern   *routing.Expression // or nil
}

func (c *Compiler) forwardAuth(from *routing.ForwardAuth) (step, error) {
	a := &forwardAuth{ForwardAuth: from}
	var err error
	if a.transport, err = c.AuthTransport(from.TLS); err == nil && from.CopyPattern != "" {
		a.pattern, err = routing.CompileExpression(from.CopyPattern, false)
	}
	return a.step, err
}

func (a *forwardAuth) step(x *exchange) bool {
	response, body, err := a.ask(x)
	switch {
	case x.r.Context().Err() != nil:
		return x.reject(StatusClosed, routing.ClientClosed)
	case err != nil:
		return authFailed(x, err)
	case response.StatusCode/100 != 2:
		return a.deny(x, response, body)
	}
	a.copyHeaders(x.r.Header, response.Header)
	cookies := slices.DeleteFunc(response.Header["Set-Cookie"], func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return !slices.Contains(a.Cookies, "*") && !slices.Contains(a.Cookies, name)
	})
	if len(cookies) > 0 {
		x.onResponse(func(h http.Header, _ int) { h["Set-Cookie"] = append(h["Set-Cookie"], cookies...) })
	}
	return true
}

// ask sends the headers of a request to the service.
func (a *forwardAuth) ask(x *exchange) (*http.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(x.r.Context(), authTimeout)
	defer cancel()
	uri := strings.ReplaceAll(x.expand(a.URI), " ", "%20")
	r, err := http.NewRequestWithContext(ctx, x.expand(a.Method), a.Origin+"/"+strings.TrimPrefix(uri, "/"), nil)
	if err != nil {
		return nil, nil, err
	}
	r.Header = x.r.Header.Clone()
	maps.DeleteFunc(r.Header, func(name string, _ []string) bool {
		selected := len(a.OnlyHeaders) == 0 || name == "Via" || slices.ContainsFunc(a.OnlyHeaders, func(only string) bool { return strings.EqualFold(only, name) })
		return !selected || name == "Expect" || name != "Proxy-Authorization" && slices.Contains(hopHeaders, name)
	})
	r.Header["User-Agent"] = []string{r.Header.Get("User-Agent")} // not that of Go
	x.edit(r.Header, a.SetHeaders, 0)
	takeHost(r)
	return roundTrip(a.transport, r)
}

// roundTrip sends a request of the gateway itself, and reads the whole response.
func roundTrip(transport http.RoundTripper, r *http.Request) (*http.Response, []byte, error) {
	if !noteHop(r.Header) {
		return nil, nil, fmt.Errorf("%s leads back to the gateway", r.URL.Host)
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	response.Request = r
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxAuthBody))
	return response, body, err
}

// copyHeaders replaces headers of the client with those of the service, also if it has sent none.
func (a *forwardAuth) copyHeaders(to, from http.Header) {
	for _, name := range a.CopyHeaders {
		removeHeader(to, name)
		if values := from.Values(name); len(values) > 0 {
			to[http.CanonicalHeaderKey(name)] = values
		}
	}
	if a.pattern == nil {
		return
	}
	maps.DeleteFunc(to, func(name string, _ []string) bool {
		return a.pattern.MatchString(name) || a.pattern.MatchString(http.CanonicalHeaderKey(strings.ReplaceAll(name, "_", "-")))
	})
	for name, values := range from {
		if a.pattern.MatchString(name) && !slices.Contains(hopHeaders, name) {
			to[name] = values
		}
	}
}

// deny answers a request that the service has not allowed.
func (a *forwardAuth) deny(x *exchange, response *http.Response, body []byte) bool {
	h, status := x.w.Header(), response.StatusCode
	switch {
	case status == http.StatusUnauthorized && a.SignIn != "":
		h["Set-Cookie"] = response.Header["Set-Cookie"]
		return x.redirect(http.StatusFound, x.expand(a.SignIn))
	case a.Relay && status >= http.StatusMultipleChoices:
		for name, values := range response.Header {
			if name != "Content-Length" && name != "Alt-Svc" && !slices.Contains(hopHeaders, name) {
				h[name] = values
			}
		}
		if location, err := response.Location(); err == nil && !a.KeepLocation {
			h.Set("Location", location.String())
		}
		x.w.WriteHeader(status)
		_, _ = x.w.Write(body) // the client may have left
		return false
	case status == http.StatusUnauthorized:
		h["Www-Authenticate"] = response.Header["Www-Authenticate"]
	case status != http.StatusForbidden:
		return authFailed(x, fmt.Errorf("the service responded with the status %d", status))
	}
	return x.reject(status, routing.LoginDenied)
}

// authFailed answers a request about which the service has not decided.
func authFailed(x *exchange, err error) bool {
	telemetry.Explain(x.w, routing.AuthFailed, err)
	writeStatus(x.w, http.StatusInternalServerError)
	return false
}
