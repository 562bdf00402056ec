package backend

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

// maxIdle is the number of connections to an endpoint that wait for the next request.
const maxIdle = 512

// pool contains the idle connections to an endpoint for requests without a body.
type pool struct {
	address string
	mu      sync.Mutex
	idle    []*conn // the last one was used last
	closed  bool
}

// get returns an idle connection, or a new one.
func (p *pool) get(ctx context.Context) (c *conn, reused bool, err error) {
	p.mu.Lock()
	if n := len(p.idle); n > 0 {
		c = p.idle[n-1]
		p.idle[n-1] = nil
		p.idle = p.idle[:n-1]
	}
	p.mu.Unlock()
	if c != nil {
		return c, true, nil
	}
	raw, err := dial(ctx, "tcp", p.address)
	if err != nil {
		return nil, false, err
	}
	return &conn{Conn: raw, pool: p}, false, nil
}

// put makes a connection available for the next request.
func (p *pool) put(c *conn) {
	c.since = time.Now()
	p.mu.Lock()
	full := p.closed || len(p.idle) >= maxIdle
	if !full {
		p.idle = append(p.idle, c)
	}
	p.mu.Unlock()
	if full {
		_ = c.Close()
	}
}

// close closes the idle connections now, and the others after their response.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.prune(0)
}

// prune closes connections that were not used for some time.
func (p *pool) prune(unusedFor time.Duration) {
	deadline := time.Now().Add(-unusedFor)
	p.mu.Lock()
	n := 0
	for n < len(p.idle) && !p.idle[n].since.After(deadline) {
		n++
	}
	old := p.idle[:n]
	p.idle = append([]*conn(nil), p.idle[n:]...)
	p.mu.Unlock()
	for _, c := range old {
		_ = c.Close()
	}
}

// roundTrip sends a request without a body. The method must be idempotent: if the endpoint has
// closed an idle connection, roundTrip sends the request on another one.
func (p *pool) roundTrip(r *http.Request, early func(int, http.Header)) (*http.Response, error) {
	for {
		c, reused, err := p.get(r.Context())
		if err != nil {
			return nil, err
		}
		response, err := c.exchange(r, early)
		if err == nil {
			return response, nil
		}
		_ = c.Close()
		if !reused || c.received || r.Context().Err() != nil {
			return nil, err
		}
		p.prune(0) // the endpoint has probably closed the others, too
	}
}

var (
	readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 4096) }}
	writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 4096) }}
)

// maxHeader is the maximum size of the headers of a response.
const maxHeader = 1 << 20

// conn is a connection that has at most one request at a time.
type conn struct {
	net.Conn
	pool     *pool
	since    time.Time // of the last response
	received bool      // a part of the response to the current request
	budget   int       // bytes that may be read until the headers are complete, or 0 afterwards
}

// Read implements io.Reader for the bufio.Reader of a response.
func (c *conn) Read(p []byte) (int, error) {
	if c.budget < 0 {
		return 0, errHeaderTooLarge
	}
	n, err := c.Conn.Read(p)
	c.received = c.received || n > 0
	if c.budget > 0 {
		if c.budget -= n; c.budget == 0 {
			c.budget = -1
		}
	}
	return n, err
}
