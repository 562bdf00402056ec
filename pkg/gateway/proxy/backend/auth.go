package backend

import (
	"net/http"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// AuthTransport returns the connections to authentication services. They can be Services of the cluster,
// but not loopback or link-local addresses, such as that of the metadata of a cloud.
func (c *Clients) AuthTransport(settings *routing.BackendTLS) (http.RoundTripper, error) {
	if settings == nil {
		return c.auth, nil
	}
	return c.authTLS.transports(&routing.Backend{TLS: settings, Address: "any"}, nil)
}

// RoundTrip implements http.RoundTripper. Its caller keeps the transports alive, see tlsClients.
func (t *transports) RoundTrip(r *http.Request) (*http.Response, error) { return t.http.RoundTrip(r) }
