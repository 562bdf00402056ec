package rule

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// exchange is a request on its way through the steps of a rule.
type exchange struct {
	w http.ResponseWriter
	r *http.Request
	m *table.Match
	// host and sent are from the client. Steps can change those of the request.
	host      string
	sent      url.URL
	id        string
	rewritten bool     // by setURI
	groups    []string // of the condition of the current step
	after     []func() // run after the response, the last one first
}

func (x *exchange) finish() {
	for i := len(x.after) - 1; i >= 0; i-- {
		x.after[i]()
	}
}

// expand returns the text of a template for the request.
func (x *exchange) expand(t routing.Template) string { return t.Expand(x.variable) }

// variable returns the value of one of routing.Variables, of a header, or of a group.
func (x *exchange) variable(name string) string {
	scheme, port := urlOf(x.r, x.m.Listener)
	switch name {
	case "args":
		return x.r.URL.RawQuery
	case "is_args":
		return choose(x.r.URL.RawQuery != "", "?", "")
	case "and_args":
		return choose(x.r.URL.RawQuery != "", "&"+x.r.URL.RawQuery, "")
	case "current_uri":
		return x.r.URL.RequestURI()
	case "request_uri":
		return x.sent.RequestURI()
	case "escaped_request_uri":
		return url.QueryEscape(x.sent.RequestURI())
	case "uri":
		return escapePath(table.Resolve(x.r.URL.Path))
	case "host":
		return table.NameOf(x.host)
	case "http_host":
		return x.host
	case "remote_addr":
		return clientOf(x.r)
	case "request_method":
		return x.r.Method
	case "scheme":
		return scheme
	case "server_port":
		return strconv.Itoa(int(port))
	case "request_id":
		if x.id = cmp.Or(x.id, x.r.Header.Get("X-Request-Id")); x.id == "" {
			var random [16]byte
			_, _ = rand.Read(random[:]) // never fails
			x.id = hex.EncodeToString(random[:])
		}
		return x.id
	}
	if header, ok := strings.CutPrefix(name, "http_"); ok {
		return strings.Join(x.r.Header.Values(strings.ReplaceAll(header, "_", "-")), choose(header == "cookie", "; ", ", "))
	}
	if n, err := strconv.Atoi(name); err == nil && n >= 0 && n < len(x.groups) {
		return x.groups[n]
	}
	return ""
}

// escapePath encodes a decoded path, or a part of one.
func escapePath(path string) string { return table.Escape(strings.ReplaceAll(path, "%", "%25")) }

// edit changes headers. The status is 0 for a request.
func (x *exchange) edit(h http.Header, edits []routing.HeaderEdit, status int) {
	for _, e := range edits {
		if e.Successful && status >= http.StatusBadRequest {
			continue
		}
		value := x.expand(e.Value)
		if !e.Add {
			removeHeader(h, e.Name)
		}
		if value != "" {
			h.Add(e.Name, value)
		}
	}
}

// removeHeader removes a header, also in the form with underscores, which is the same to applications
// with CGI or WSGI.
func removeHeader(h http.Header, name string) {
	h.Del(name)
	for other := range h {
		if len(other) == len(name) && strings.Contains(other, "_") && strings.EqualFold(strings.ReplaceAll(other, "_", "-"), name) {
			delete(h, other)
		}
	}
}

// onResponse calls a function before the headers of the response are sent.
func (x *exchange) onResponse(change func(h http.Header, status int)) {
	x.w = &changing{x.w, change}
}

type changing struct {
	http.ResponseWriter
	change func(http.Header, int)
}

// Unwrap returns the original response, for http.ResponseController.
func (c *changing) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// WriteHeader implements http.ResponseWriter. All code of this package calls it before Write.
func (c *changing) WriteHeader(status int) {
	if status >= http.StatusOK {
		c.change(c.Header(), status)
	}
	c.ResponseWriter.WriteHeader(status)
}

// reject answers the request with a status, and returns false as a step must then.
func (x *exchange) reject(status int, reason routing.Reason) bool {
	Reject(x.w, status, reason)
	return false
}

// redirect is like reject, for a redirect.
func (x *exchange) redirect(status int, location string) bool {
	if strings.HasPrefix(location, "/") { // with a group, it could begin with // and name another host
		location = x.variable("scheme") + "://" + x.host + location
	}
	x.w.Header().Set("Location", location)
	writeStatus(x.w, status)
	return false
}
