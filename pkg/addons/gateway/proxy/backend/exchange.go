package backend

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
)

var (
	errHeaderTooLarge = errors.New("the headers of the response are too large")
	errInvalidHost    = errors.New("the request has an invalid host")
)

// exchange sends a request and reads the headers of the response. It passes those of informational
// responses, such as 103, to early.
func (c *conn) exchange(r *http.Request, early func(int, http.Header)) (*http.Response, error) {
	c.received, c.budget = false, maxHeader
	stop := context.AfterFunc(r.Context(), func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	if err := c.send(r); err != nil {
		stop()
		return nil, err
	}
	// Serve other requests first. Under load the response is then there, which saves a failed read.
	runtime.Gosched()
	reader := readers.Get().(*bufio.Reader) //nolint:forcetypeassert // the pool has no others
	reader.Reset(c)
	response, err := http.ReadResponse(reader, r)
	for err == nil && response.StatusCode < 200 {
		if response.StatusCode != http.StatusContinue {
			early(response.StatusCode, response.Header)
		}
		response, err = http.ReadResponse(reader, r)
	}
	if err != nil {
		stop()
		release(reader)
		return nil, fmt.Errorf("read response: %w", err)
	}
	c.budget = 0
	b := &reply{body: response.Body, conn: c, reader: reader, stop: stop, reusable: !response.Close}
	if response.Body == http.NoBody {
		b.complete = true
		_ = b.Close()
		return response, nil
	}
	response.Body = b
	return response, nil
}

// framing contains headers that http.Transport never copies, either. The client of an HTTP/2 connection
// can send a Content-Length without a body. The backend would take the next request, which can be that
// of another client, for the body.
var framing = []string{"Host", "Content-Length", "Transfer-Encoding", "Trailer"}

// send writes a request that has no body. The server has checked what clients can set.
func (c *conn) send(r *http.Request) error {
	uri := r.URL.RequestURI()
	if strings.IndexByte(uri, ' ') >= 0 { // possible with HTTP/2
		uri = strings.ReplaceAll(uri, " ", "%20")
	}
	if !httpguts.ValidHostHeader(r.Host) {
		return errInvalidHost
	}
	w := writers.Get().(*bufio.Writer) //nolint:forcetypeassert // the pool has no others
	defer writers.Put(w)
	w.Reset(c.Conn)
	write := func(parts ...string) {
		for _, p := range parts {
			_, _ = w.WriteString(p) // Flush returns the error
		}
	}
	write(r.Method, " ", uri, " HTTP/1.1\r\nHost: ", r.Host, "\r\n")
	for name, values := range r.Header {
		if slices.Contains(framing, name) {
			continue
		}
		for _, v := range values {
			write(name, ": ", v, "\r\n")
		}
	}
	write("\r\n")
	err := w.Flush()
	w.Reset(nil)
	if err != nil {
		return fmt.Errorf("send request: %w", err)
	}
	return nil
}

func release(reader *bufio.Reader) {
	reader.Reset(nil)
	readers.Put(reader)
}

// reply is the body of a response. Close returns the connection to its pool.
type reply struct {
	body     io.ReadCloser
	conn     *conn
	reader   *bufio.Reader
	stop     func() bool
	reusable bool
	complete bool
}

// Read implements io.Reader.
func (b *reply) Read(p []byte) (int, error) {
	if b.conn == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := b.body.Read(p)
	b.complete = b.complete || errors.Is(err, io.EOF)
	return n, err
}

// Close implements io.Closer. It closes the connection unless the body was read to its end.
func (b *reply) Close() error {
	if b.conn == nil {
		return nil
	}
	c := b.conn
	b.conn = nil
	// If stop returns false, the connection has a deadline in the past.
	if running := b.stop(); running && b.complete && b.reusable && b.reader.Buffered() == 0 {
		c.pool.put(c)
	} else {
		_ = c.Close()
	}
	release(b.reader)
	return nil
}
