package rule

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	// mirrorTimeout limits the requests that are copies.
	mirrorTimeout = 30 * time.Second
	// maxMirrorBody is the largest body that is copied. Larger requests are not mirrored.
	maxMirrorBody = 1 << 20
	// maxMirrors is how many copies can be on their way at the same time.
	maxMirrors = 256
)

// Mirrors sends copies of requests to other backends.
type Mirrors struct {
	running sync.WaitGroup
	slots   chan struct{}
}

// NewMirrors returns Mirrors.
func NewMirrors() *Mirrors { return &Mirrors{slots: make(chan struct{}, maxMirrors)} }

// Wait waits until all copies have been sent.
func (m *Mirrors) Wait() { m.running.Wait() }

type mirror struct {
	*target
	numerator, denominator int32
}

// send sends copies of a request to some of the backends. It does not wait for their responses.
func (m *Mirrors) send(r *http.Request, backends []mirror) {
	var body []byte
	read := false
	for _, b := range backends {
		if b.forwarder == nil || rand.Int32N(b.denominator) >= b.numerator || r.Header["Upgrade"] != nil {
			continue
		}
		if !read {
			var complete bool
			if body, complete = readBody(r); !complete {
				return
			}
			read = true
		}
		select {
		case m.slots <- struct{}{}:
		default:
			return // the backend is slow: it gets fewer requests
		}
		copied := r.Clone(context.Background()) //nolint:contextcheck // it does not end with the request
		copied.Body = io.NopCloser(bytes.NewReader(body))
		if len(body) == 0 {
			copied.Body = http.NoBody
		}
		m.running.Go(func() {
			defer func() {
				<-m.slots
				_ = recover() // the proxy panics if the backend ends the response early
			}()
			b.ServeHTTP(&discard{header: http.Header{}}, copied)
		})
	}
}

// readBody reads the body of a request and makes it available again. It reports whether the body is
// small enough to be complete.
func readBody(r *http.Request) ([]byte, bool) {
	if r.Body == nil || r.Body == http.NoBody {
		return nil, true
	}
	original := r.Body
	body, err := io.ReadAll(io.LimitReader(original, maxMirrorBody+1))
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), &failing{original, err}), original}
	return body, err == nil && len(body) <= maxMirrorBody
}

// failing returns the error of an earlier read, if there was one.
type failing struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (f *failing) Read(p []byte) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	return f.Reader.Read(p)
}

// discard ignores a response.
type discard struct{ header http.Header }

func (d *discard) Header() http.Header         { return d.header }
func (d *discard) Write(p []byte) (int, error) { return len(p), nil }
func (d *discard) WriteHeader(int)             {}
