package listener

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

// The certificate of an evicted machine stays valid until it expires. So the server checks the
// machine registry for each API request with a node's certificate, and closes the connections of
// evicted machines, including watches, exec sessions and tunnels.

// connKey is the context key of a request's connection.
type connKey struct{}

// withConn is for http.Server.ConnContext.
func withConn(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// trackClient stores the client's certificate with its connection, for closeEvicted.
func trackClient(r *http.Request) {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return
	}
	if c, ok := r.Context().Value(connKey{}).(*conn); ok {
		c.client.CompareAndSwap(nil, r.TLS.PeerCertificates[0])
	}
}

// checkNode reports whether the API server may handle a request. If not, it responds with an error.
func (s *Server) checkNode(w http.ResponseWriter, r *http.Request) bool {
	if s.opts.Machines == nil || r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.apiTimeout)
	defer cancel()
	err := accept(ctx, s.opts.Machines, r.TLS.PeerCertificates[0])
	switch {
	case errors.Is(err, registry.ErrNotAccepted):
		writeStatus(w, http.StatusUnauthorized, err.Error())
	case err != nil:
		log.G(ctx).WithError(err).Debug("failed to check node in machine registry")
		writeStatus(w, http.StatusServiceUnavailable, "the machine registry is unavailable")
	}
	return err == nil
}

func accept(ctx context.Context, machines *registry.Cache, c *x509.Certificate) error {
	name, key := registry.Identity(c)
	if name == "" {
		return nil
	}
	_, err := machines.Authenticate(ctx, name, key)
	return err
}

// closeEvicted closes the connections of evicted machines, until ctx ends.
func (s *Server) closeEvicted(ctx context.Context, l *trackingListener) {
	for s.opts.Machines != nil {
		revoked, err := s.opts.Machines.Revoked(ctx)
		if err != nil {
			return
		}
		for _, c := range l.open() {
			if client := c.client.Load(); client != nil && errors.Is(accept(ctx, s.opts.Machines, client), registry.ErrNotAccepted) {
				log.G(ctx).WithField("node", client.Subject.CommonName).Info("closed connection of an evicted machine")
				_ = c.Close()
			}
		}
		select {
		case <-revoked:
		case <-ctx.Done():
			return
		}
	}
}
