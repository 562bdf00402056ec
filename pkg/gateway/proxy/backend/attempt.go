package backend

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

// errTimeout is the cause of the end of a request whose backend did not respond in time.
var errTimeout = timeoutError{}

type timeoutError struct{}

func (timeoutError) Error() string { return "the backend did not respond in time" }
func (timeoutError) Timeout() bool { return true }

type endpointKey struct{}

// ReportEndpoint returns a context for requests that write the address of their endpoint to a text.
func ReportEndpoint(ctx context.Context, into *string) context.Context {
	return context.WithValue(ctx, endpointKey{}, into)
}

// attempt sends a request to an endpoint.
func (u *Upstream) attempt(r *http.Request, e *Endpoint, body *body) (*http.Response, error) {
	ctx, limits := u.limit(r.Context())
	if address, ok := ctx.Value(endpointKey{}).(*string); ok {
		*address = e.Address
	}
	e.active.Add(1)
	r = r.WithContext(u.withTarget(ctx, e))
	url := *r.URL
	url.Scheme, url.Host = u.clients.scheme, e.Address
	r.URL = &url
	if body != nil {
		r.Body = body.reader(limits.progress)
	}
	transport := u.clients.http
	if r.Header["Upgrade"] != nil {
		transport = u.clients.upgrade
	}
	if u.probes {
		e.asked(time.Now())
	}
	response, err := transport.RoundTrip(r)
	if u.probes {
		e.ended(time.Now(), err == nil)
	}
	if err != nil {
		e.active.Add(-1)
		if errors.As(err, new(dialError)) && ctx.Err() == nil {
			e.unreachable()
		}
		if errors.Is(context.Cause(ctx), errTimeout) {
			err = errTimeout
		}
		limits.stop()
		return nil, err
	}
	s := stream{ReadCloser: response.Body, endpoint: e, limits: limits}
	if duplex, ok := response.Body.(io.ReadWriteCloser); ok && response.StatusCode == http.StatusSwitchingProtocols {
		limits.pause() // a WebSocket can be idle
		response.Body = &upgraded{stream: s, Writer: duplex}
	} else {
		response.Body = &s
	}
	return response, nil
}

// limits ends an attempt that takes too long. It is nil if the rule has no limits.
type limits struct {
	cancel      context.CancelCauseFunc
	total, idle *time.Timer
	idleTime    time.Duration
}

// limit starts the time limits of the rule for an attempt.
func (u *Upstream) limit(ctx context.Context) (context.Context, *limits) {
	if u.rule.ConnectTimeout > 0 {
		ctx = context.WithValue(ctx, connectTimeoutKey{}, u.rule.ConnectTimeout)
	}
	if u.rule.BackendTimeout <= 0 && u.rule.IdleTimeout <= 0 {
		return ctx, nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	l := &limits{cancel: cancel, idleTime: u.rule.IdleTimeout}
	expire := func() { cancel(errTimeout) }
	if u.rule.BackendTimeout > 0 {
		l.total = time.AfterFunc(u.rule.BackendTimeout, expire)
	}
	if l.idleTime > 0 {
		l.idle = time.AfterFunc(l.idleTime, expire)
	}
	return ctx, l
}

// progress restarts the idle time.
func (l *limits) progress() {
	if l != nil && l.idle != nil && l.idle.Stop() {
		l.idle.Reset(l.idleTime)
	}
}

func (l *limits) pause() {
	if l == nil {
		return
	}
	for _, t := range []*time.Timer{l.total, l.idle} {
		if t != nil {
			t.Stop()
		}
	}
}

func (l *limits) stop() {
	if l != nil {
		l.pause()
		l.cancel(nil)
	}
}

// stream is the body of a response.
type stream struct {
	io.ReadCloser
	endpoint *Endpoint
	limits   *limits
}

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if n > 0 {
		s.limits.progress()
	}
	return n, err
}

// Close implements io.Closer.
func (s *stream) Close() error {
	err := s.ReadCloser.Close()
	if s.endpoint != nil {
		s.endpoint.active.Add(-1)
		s.endpoint = nil
		s.limits.stop()
	}
	return err
}

// upgraded is the connection of a WebSocket.
type upgraded struct {
	stream
	io.Writer
}
