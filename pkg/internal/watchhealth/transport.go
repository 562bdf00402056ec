package watchhealth

import (
	"errors"
	"net/http"
)

// Transport returns a transport that reports to the Monitor in the context of each request. A request
// without a response does not count: the components apiserver and loadbalancer report that the API is
// unreachable, and all others would repeat it.
func Transport(next http.RoundTripper) http.RoundTripper { return transport{next} }

type transport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(r)
	if m := from(r.Context()); m != nil && err == nil && r.Method == http.MethodGet {
		var failed error
		if response.StatusCode != http.StatusOK {
			failed = errors.New(response.Status)
		}
		m.record(r.URL.Path, r.URL.Query().Get("watch") == "true", failed)
	}
	return response, err
}

// WrappedRoundTripper lets client-go find the transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.next }
