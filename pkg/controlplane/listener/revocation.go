package listener

import (
	"context"
	"errors"
	"net/http"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/users"
)

// checkUser is like checkNode for the certificates of users.
func (s *Server) checkUser(w http.ResponseWriter, r *http.Request) bool {
	if s.opts.Users == nil || r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.apiTimeout)
	defer cancel()
	err := s.opts.Users.Check(ctx, r.TLS.PeerCertificates[0])
	switch {
	case errors.Is(err, users.ErrRevoked):
		writeStatus(w, http.StatusUnauthorized, err.Error())
	case err != nil:
		log.G(ctx).WithError(err).Debug("failed to check whether a certificate is revoked")
		writeStatus(w, http.StatusServiceUnavailable, "the list of revoked certificates is unavailable")
	}
	return err == nil
}

// closeRevoked closes the connections of revoked users, with their watches and sessions, until ctx ends.
func (s *Server) closeRevoked(ctx context.Context, l *trackingListener) {
	for s.opts.Users != nil {
		changed := s.opts.Users.Changed()
		for _, c := range l.open() {
			if client := c.client.Load(); client != nil && s.opts.Users.IsKnownAsRevoked(client) {
				log.G(ctx).WithField("name", client.Subject.CommonName).Info("closed connection of a revoked user")
				_ = c.Close()
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
