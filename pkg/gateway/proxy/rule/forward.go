package rule

import (
	"context"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"sync"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/telemetry"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// StatusClosed is the status in logs and metrics if the client did not wait for the response.
const StatusClosed = 499

// buffers contains buffers for responses.
var buffers = &bufferPool{}

type bufferPool struct{ pool sync.Pool }

// Get implements httputil.BufferPool.
func (b *bufferPool) Get() []byte {
	if buffer, ok := b.pool.Get().(*[32 << 10]byte); ok {
		return buffer[:]
	}
	return make([]byte, 32<<10)
}

// Put implements httputil.BufferPool.
func (b *bufferPool) Put(buffer []byte) { b.pool.Put((*[32 << 10]byte)(buffer)) }

var silent = log.New(io.Discard, "", 0)

// forwardTo prepares the proxy for a backend. The filters are those of its rule.
func (t *target) forwardTo(rule *filters) {
	if t.status != 0 {
		return
	}
	f := &forwarder{rule: rule, target: &t.filters}
	f.proxy = httputil.ReverseProxy{
		Rewrite: keepRequest, Transport: t.up, BufferPool: buffers, ErrorLog: silent, ModifyResponse: f.response, ErrorHandler: f.fail,
	}
	t.forwarder = f
}

// forwarder sends requests to a backend and changes the responses.
type forwarder struct {
	rule, target *filters
	proxy        httputil.ReverseProxy
}

// ServeHTTP implements http.Handler.
func (f *forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.proxy.ServeHTTP(newPassing(w, r), r)
}

func (f *forwarder) response(r *http.Response) error {
	delete(r.Header, "Alt-Svc") // it is about the ports of the backend
	f.change(r.Header)
	return nil
}

func (f *forwarder) change(h http.Header) {
	for i := range f.target.response {
		f.target.response[i].apply(h)
	}
	for i := range f.rule.response {
		f.rule.response[i].apply(h)
	}
}

// fail answers a request for which there is no response of the backend.
func (f *forwarder) fail(w http.ResponseWriter, r *http.Request, err error) {
	f.change(w.Header())
	status, reason := statusOf(r.Context(), err)
	telemetry.Explain(w, reason, err)
	writeStatus(w, status)
}

// forwardedHeaders are those that ReverseProxy removes. The gateway has set them already.
var forwardedHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"}

func keepRequest(r *httputil.ProxyRequest) {
	for _, name := range forwardedHeaders {
		if values := r.In.Header[name]; values != nil {
			r.Out.Header[name] = values
		}
	}
	// Go would escape characters such as | in a path that no filter has changed.
	if sent, _, _ := strings.Cut(r.In.RequestURI, "?"); r.In.URL.RawPath != "" && sent != r.In.URL.RawPath &&
		table.Escape(sent) == r.In.URL.RawPath && !strings.HasPrefix(sent, "//") && !strings.Contains(sent, " ") {
		r.Out.URL.Opaque = sent
	}
	// Without changes, such as those to semicolons. Only HTTP/2 allows spaces.
	r.Out.URL.RawQuery = strings.ReplaceAll(r.In.URL.RawQuery, " ", "%20")
}

func statusOf(ctx context.Context, err error) (int, routing.Reason) {
	var tooLarge *http.MaxBytesError
	var timeout interface{ Timeout() bool }
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return http.StatusGatewayTimeout, routing.BackendTimeout
	case ctx.Err() != nil:
		return StatusClosed, routing.ClientClosed
	case errors.As(err, &tooLarge):
		return http.StatusRequestEntityTooLarge, routing.BodyTooLarge
	case errors.Is(err, backend.ErrNoEndpoint):
		return http.StatusServiceUnavailable, routing.NoEndpoint
	case errors.As(err, &timeout) && timeout.Timeout():
		return http.StatusGatewayTimeout, backend.ReasonOf(err)
	}
	return http.StatusBadGateway, backend.ReasonOf(err)
}

// Reject answers a request with an error, and records the reason.
func Reject(w http.ResponseWriter, status int, reason routing.Reason) {
	telemetry.Explain(w, reason, nil)
	writeStatus(w, status)
}

func writeStatus(w http.ResponseWriter, status int) {
	text := strconv.Itoa(status) + " " + http.StatusText(status) + "\n"
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(text)))
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // the client may have left
}
