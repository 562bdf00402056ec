package rule

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/backend"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// pageTimeout limits a request for an error page. The client then gets the original response.
const pageTimeout = 10 * time.Second

// aboutOriginal are the headers of a request that concern its body or its resource, and not the page.
var aboutOriginal = []string{"Content-Length", "Expect", "If-Match", "If-Modified-Since", "If-None-Match", "If-Range", "If-Unmodified-Since", "Range"}

func (c *Compiler) errorPage(page *routing.ErrorPage) (step, error) {
	transport, err := c.pageTransport(page)
	return func(x *exchange) bool {
		x.w = &replacing{ResponseWriter: x.w, page: page, transport: transport, x: x, earlier: x.w.Header().Clone()}
		return true
	}, err
}

// pageTransport returns the connections to the endpoints of the Service. Its name is not safe: DNS can
// still have an answer from a time when it was an external name for a Service of another namespace.
func (c *Compiler) pageTransport(page *routing.ErrorPage) (http.RoundTripper, error) {
	if page.Backend == nil {
		return nil, errors.New("its error page has no backend")
	}
	return backend.NewUpstream(c.Services, c.Clients, &routing.Rule{}, page.Backend, nil)
}

// replacing is a response that an error page replaces if its status is selected.
type replacing struct {
	http.ResponseWriter
	page      *routing.ErrorPage
	transport http.RoundTripper
	x         *exchange
	earlier   http.Header // of the gateway, such as Alt-Svc
	replaced  bool
}

// Unwrap returns the original response, for http.ResponseController.
func (p *replacing) Unwrap() http.ResponseWriter { return p.ResponseWriter }

// WriteHeader implements http.ResponseWriter.
func (p *replacing) WriteHeader(original int) {
	i := slices.IndexFunc(p.page.Statuses, func(r routing.StatusRange) bool { return r.From <= original && original <= r.To })
	if i < 0 {
		p.ResponseWriter.WriteHeader(original)
		return
	}
	status := cmp.Or(p.page.Statuses[i].Status, original)
	response, body, err := p.fetch(status, original)
	if err != nil {
		p.ResponseWriter.WriteHeader(original)
		return
	}
	h := p.Header()
	maps.DeleteFunc(h, func(name string, _ []string) bool { return name != "Connection" })
	maps.DeleteFunc(response.Header, func(name string, _ []string) bool { return name == "Alt-Svc" || slices.Contains(hopHeaders, name) })
	maps.Copy(h, p.earlier)
	maps.Copy(h, response.Header)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	p.replaced = true
	p.ResponseWriter.WriteHeader(status)
	_, _ = p.ResponseWriter.Write(body) // the client may have left
}

// Write implements http.ResponseWriter.
func (p *replacing) Write(data []byte) (int, error) {
	if p.replaced {
		return len(data), nil
	}
	return p.ResponseWriter.Write(data)
}

func (p *replacing) fetch(status, original int) (*http.Response, []byte, error) {
	x := p.x
	ctx, cancel := context.WithTimeout(x.r.Context(), pageTimeout)
	defer cancel()
	ctx = backend.ReportEndpoint(ctx, new(string)) // the access log keeps the endpoint of the request
	uri := strings.NewReplacer(
		"{status}", strconv.Itoa(status), "{originalStatus}", strconv.Itoa(original), "{url}", url.QueryEscape(x.expand("${scheme}://${http_host}${request_uri}")),
	).Replace(p.page.URI)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, p.page.Origin+uri, nil)
	if err != nil {
		return nil, nil, err
	}
	r.Header = x.r.Header.Clone()
	maps.DeleteFunc(r.Header, func(name string, _ []string) bool {
		selected := p.page.OnlyHeaders == nil || name == "Via" || slices.ContainsFunc(p.page.OnlyHeaders, func(only string) bool { return strings.EqualFold(only, name) })
		return !selected || slices.Contains(hopHeaders, name) || slices.Contains(aboutOriginal, name)
	})
	if p.page.PassHost {
		r.Host = x.host
	}
	return roundTrip(p.transport, r)
}
