package backend

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// maxBuffered is the largest request body that is stored, so that the request can be repeated.
const maxBuffered = 64 << 10

// body is the body of a request. Another attempt can send it if no endpoint has read from it.
type body struct {
	from   io.ReadCloser
	data   []byte // the whole body, if it is stored
	stored bool

	mu      sync.Mutex
	current *bodyReader // of the attempt that may read
	read    bool
}

// newBody returns the body of a request, or nil if it has none. It stores a small one if the request
// may have to be repeated.
func newBody(r *http.Request, store bool) (*body, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return nil, nil //nolint:nilnil // no body
	}
	b := &body{from: r.Body}
	if store && r.ContentLength > 0 && r.ContentLength <= maxBuffered {
		data, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, fmt.Errorf("read body of the request: %w", err)
		}
		b.data, b.stored = data, true
	}
	return b, nil
}

// release ends the attempt, and reports whether another one can send the body. A transport can try to
// read the body after it has returned an error.
func (b *body) release() bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current = nil
	return b.stored || !b.read
}

// reader returns the body for an attempt, which calls progress for each part.
func (b *body) reader(progress func()) io.ReadCloser {
	r := &bodyReader{body: b, progress: progress, from: b.from}
	if b.stored {
		r.from = bytes.NewReader(b.data)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current = r
	return r
}

// bodyReader is the body in one attempt.
type bodyReader struct {
	body     *body
	from     io.Reader
	progress func()
	finished bool
}

// Read implements io.Reader.
func (r *bodyReader) Read(p []byte) (int, error) {
	// A transport reads once more after the last byte. The server closes the body when the response
	// starts, and an error would make the transport abort that response.
	if r.finished {
		return 0, io.EOF
	}
	if !r.begin() {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := r.from.Read(p)
	r.finished = errors.Is(err, io.EOF)
	r.progress()
	return n, err
}

func (r *bodyReader) begin() bool {
	r.body.mu.Lock()
	defer r.body.mu.Unlock()
	r.body.read = r.body.read || r.body.current == r
	return r.body.current == r
}

// Close implements io.Closer. The server closes the body of the client.
func (r *bodyReader) Close() error { return nil }
