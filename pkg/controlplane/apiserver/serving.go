package apiserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	"k8s.io/apiserver/pkg/util/responsewriter"
	aggregator "k8s.io/kube-aggregator/pkg/apiserver"

	"github.com/kelp-project/kelp/pkg/controlplane/listener"
)

// loopback calls the API server's handler without a connection.
type loopback struct {
	handler http.Handler
	token   string
}

// publish passes the handler to the listener. It is called when upstream would accept connections.
func (a *APIServer) publish(ctx context.Context, server *aggregator.APIAggregator, specs *openAPISpecs) {
	generic := server.GenericAPIServer
	a.loopback.Store(&loopback{handler: generic.Handler, token: generic.LoopbackClientConfig.BearerToken})
	secure := generic.SecureServingInfo
	defer a.once.Do(func() { close(a.served) })
	a.in.Publish(listener.API{
		Handler:      specs.guard(generic.Handler),
		Context:      ctx,
		Certificate:  certificates(secure.SNICerts),
		MinVersion:   secure.MinTLSVersion,
		CipherSuites: secure.CipherSuites,
		Curves:       secure.CurvePreferences,
	})
}

// certificates returns a function that selects a certificate by server name: that of the loopback
// client, or the user's from tls-sni-cert-key.
func certificates(list []dynamiccertificates.SNICertKeyContentProvider) func(string) *tls.Certificate {
	cache := newCertCache()
	return func(name string) *tls.Certificate {
		if name == "" {
			return nil
		}
		for _, c := range list {
			for _, pattern := range c.SNINames() {
				if matches(pattern, name) {
					return cache.get(c)
				}
			}
		}
		return nil
	}
}

// matches reports whether a server name matches a pattern, which may start with "*." for one label.
func matches(pattern, name string) bool {
	if strings.EqualFold(pattern, name) {
		return true
	}
	suffix, wild := strings.CutPrefix(pattern, "*.")
	_, rest, ok := strings.Cut(name, ".")
	return wild && ok && strings.EqualFold(suffix, rest)
}

// get requests a health endpoint without the excluded checks. It returns an error that names the
// failed checks.
func (s *loopback) get(ctx context.Context, path string, exclude ...string) error {
	query := url.Values{"verbose": {"true"}, "exclude": exclude}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://localhost"+path+"?"+query.Encode(), nil)
	if err != nil {
		return fmt.Errorf("create request for %s: %w", path, err)
	}
	request.Header.Set("Authorization", "Bearer "+s.token)
	request.RemoteAddr = "127.0.0.1:0"
	response := responsewriter.NewInMemoryResponseWriter()
	if err := serveDirectly(s.handler, response, request); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if response.RespCode() == http.StatusOK {
		return nil
	}
	return fmt.Errorf("%s: %s", path, failing(string(response.Data())))
}

// serveDirectly calls a handler outside net/http, which would recover from its panic. Upstream panics on
// purpose if a deadline passes after the header was written.
func serveDirectly(handler http.Handler, w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = errors.Join(r.Context().Err(), fmt.Errorf("request was aborted: %v", failure))
		}
	}()
	handler.ServeHTTP(w, r)
	return nil
}

// failing returns the failed checks of a verbose health report.
func failing(report string) string {
	var bad []string
	for line := range strings.Lines(report) {
		if check, ok := strings.CutPrefix(strings.TrimSpace(line), "[-]"); ok {
			check, _, _ = strings.Cut(check, " failed")
			bad = append(bad, check)
		}
	}
	if len(bad) == 0 {
		return strings.TrimSpace(report)
	}
	return "waiting for " + strings.Join(bad, ", ")
}
