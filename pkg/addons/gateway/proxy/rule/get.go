package rule

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// hopHeaders belong to a connection, and are not forwarded.
var hopHeaders = []string{"Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

func removeHopHeaders(h http.Header) {
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			delete(h, textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name)))
		}
	}
	for _, name := range hopHeaders {
		delete(h, name)
	}
}

// finishConnectionHeaders removes the headers that a client limits to its connection. This must happen
// before the gateway sets headers, because the client could remove these, too. Only Upgrade remains.
// With the protocol h2c, a client could send further requests that the rules do not apply to.
func finishConnectionHeaders(h http.Header) {
	upgrade := httpguts.HeaderValuesContainsToken(h["Connection"], "upgrade") && !httpguts.HeaderValuesContainsToken(h["Upgrade"], "h2c")
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			if name = textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name)); !slices.Contains(hopHeaders, name) {
				delete(h, name)
			}
		}
	}
	delete(h, "Connection")
	if upgrade {
		h["Connection"] = []string{"Upgrade"}
	} else {
		delete(h, "Upgrade")
	}
}

// get forwards a request that only reads and has no body.
func (f *forwarder) get(w http.ResponseWriter, r *http.Request) {
	removeHopHeaders(r.Header)
	delete(r.Header, "Forwarded")
	response, err := f.up.Get(r, func(status int, early http.Header) {
		h := w.Header()
		own := maps.Clone(h)
		maps.Copy(h, early)
		w.WriteHeader(status)
		clear(h)
		maps.Copy(h, own)
	})
	if err != nil {
		f.fail(w, r, err)
		return
	}
	defer response.Body.Close()
	removeHopHeaders(response.Header)
	_ = f.response(response) // returns no error
	h := w.Header()
	maps.Copy(h, response.Header)
	w.WriteHeader(response.StatusCode)
	if err := copyBody(w, response); err != nil {
		panic(http.ErrAbortHandler) // closes the connection, so that the client notices that a part is missing
	}
	for name, values := range response.Trailer {
		h[http.TrailerPrefix+name] = values
	}
}

// copyBody copies the body of a response. If its length is unknown, it may be a stream, so the client
// gets each part at once.
func copyBody(w http.ResponseWriter, r *http.Response) error {
	if r.Body == http.NoBody {
		return nil
	}
	buffer := buffers.Get()
	defer buffers.Put(buffer)
	flush := func() error { return nil }
	if r.ContentLength < 0 {
		flush = http.NewResponseController(w).Flush
	}
	for {
		n, err := r.Body.Read(buffer)
		if n > 0 {
			if _, err := w.Write(buffer[:n]); err != nil {
				return err
			}
			if err := flush(); err != nil && !errors.Is(err, http.ErrNotSupported) {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
