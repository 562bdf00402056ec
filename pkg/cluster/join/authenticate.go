package join

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/pki"
)

// identity is that of a client: a token, or the node in its certificate.
type identity struct {
	token  token.Record
	secret string // of the token
	node   string
	// addresses are those of the node in the registry. There are none if it has no record.
	addresses, external []netip.Addr
	providerID          string
	forgotten           bool // the node has no record
}

// String names the identity, without the token's secret.
func (i identity) String() string {
	if i.node != "" {
		return "node " + i.node
	}
	return string(i.token.Role) + " token " + i.token.ID
}

// authenticate returns the identity of a client.
func (s *Server) authenticate(ctx context.Context, r *http.Request) (identity, error) {
	bearer, found := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !found {
		return s.authenticateNode(ctx, r)
	}
	t, err := token.Parse(bearer)
	if err != nil {
		s.tokenCounts.Add(unknown, malformed)
		return identity{}, &httpError{status: http.StatusUnauthorized, text: err.Error()}
	}
	record, err := s.checkToken(ctx, t, addressOf(r))
	return identity{token: record, secret: t.Secret}, err
}

// checkToken returns the record of a token if it is valid. The error does not show whether the
// token exists, unless the secret is right.
func (s *Server) checkToken(ctx context.Context, t token.Token, address string) (token.Record, error) {
	record, err := s.checkKnown(ctx, t)
	if errors.Is(err, token.ErrNotFound) {
		record, err = s.checkNew(ctx, t, address)
	}
	if err == nil && t.Role != "" && t.Role != record.Role {
		err = token.ErrNotFound
	}
	switch {
	case err == nil:
		s.tokenCounts.Add(string(record.Role), accepted)
		return record, nil
	case !isInvalid(err):
		return token.Record{}, err
	}
	s.tokenCounts.Add(roleOf(t), resultOf(err))
	return token.Record{}, &httpError{status: http.StatusUnauthorized, text: invalidToken(err)}
}

// checkKnown checks a token whose secret this server has verified before. That needs no password
// hash and has no limits, so attackers cannot lock out machines with a valid token. It returns
// ErrNotFound for all other tokens.
func (s *Server) checkKnown(ctx context.Context, t token.Token) (token.Record, error) {
	before, ok := s.limits.verified(t)
	if !ok {
		return token.Record{}, token.ErrNotFound
	}
	record, err := s.tokens.Get(ctx, before.ID)
	if err != nil {
		return token.Record{}, err
	}
	if !record.SameSecret(before) { // the token was rotated
		return token.Record{}, token.ErrNotFound
	}
	return record, record.Validate(s.now())
}

// checkNew checks a token that may be a guess. A secret without an ID may be that of either default
// token.
func (s *Server) checkNew(ctx context.Context, t token.Token, address string) (token.Record, error) {
	done, ok := s.limits.begin(address, s.now())
	if !ok {
		s.tokenCounts.Add(unknown, tooMany)
		return token.Record{}, &httpError{status: http.StatusTooManyRequests, text: "too many join requests: try again later"}
	}
	defer done()
	ids := []string{t.ID}
	if t.ID == "" {
		ids = []string{string(token.Server), string(token.Agent)}
	}
	for _, id := range ids {
		record, err := s.tokens.Get(ctx, id)
		if err == nil {
			err = record.Check(t.Secret, s.now())
		}
		if errors.Is(err, token.ErrNotFound) || errors.Is(err, token.ErrSecret) {
			continue
		}
		if err == nil || isInvalid(err) { // the secret is right, though the token may have expired
			s.limits.remember(t, record)
		}
		return record, err
	}
	s.limits.charge(address, s.now())
	return token.Record{}, token.ErrNotFound
}

// isInvalid reports whether an error is about the token, and not about the datastore.
func isInvalid(err error) bool {
	return slices.ContainsFunc([]error{token.ErrNotFound, token.ErrSecret, token.ErrExpired, token.ErrUsed}, func(known error) bool { return errors.Is(err, known) })
}

// invalidToken returns the text for the machine. Only a machine with the right secret learns why
// its token is no longer valid.
func invalidToken(err error) string {
	reason := "the token is invalid or was deleted"
	if errors.Is(err, token.ErrExpired) || errors.Is(err, token.ErrUsed) {
		reason = err.Error()
	}
	return reason + ": run kelp token create on a server to get a new one"
}

// authenticateNode returns the node in a client certificate. A node without a record is accepted: a
// restore may have brought back an older registry, and records of evicted machines are kept until
// their certificates have expired.
func (s *Server) authenticateNode(ctx context.Context, r *http.Request) (identity, error) {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return identity{}, &httpError{status: http.StatusUnauthorized, text: "the request has neither a token nor a certificate"}
	}
	name, key := s.verifyNode(r, false)
	if name == "" {
		name, key = s.returningNode(ctx, r)
	}
	if name == "" {
		return identity{}, &httpError{status: http.StatusUnauthorized, code: codeUntrusted, text: "the node's certificate has expired or belongs to another cluster: set a valid token"}
	}
	m, err := s.machines.Authenticate(ctx, name, key)
	switch {
	case err == nil || errors.Is(err, registry.ErrNotAccepted) && m.Name == "":
		return identity{node: name, addresses: m.Addresses, external: m.External, providerID: m.Assigned.ProviderID, forgotten: m.Name == ""}, nil
	case errors.Is(err, registry.ErrNotAccepted) && m.Silent && slices.Contains(m.Keys, key):
		return identity{}, &httpError{status: http.StatusUnauthorized, code: codeEvicted, removed: true, text: fmt.Sprintf("ephemeral node %s was removed while it was unreachable: it needs a valid token to join again", name)}
	case errors.Is(err, registry.ErrNotAccepted):
		return identity{}, &httpError{status: http.StatusUnauthorized, code: codeEvicted, text: fmt.Sprintf("node %s was evicted or replaced by another machine: set a valid token and restart kelp to join again", name)}
	}
	return identity{}, err
}

// returningNode returns the name and key in an expired certificate, if the request is one for its
// renewal and the machine still belongs to the cluster with that key. TLS proves that it has the key.
func (s *Server) returningNode(ctx context.Context, r *http.Request) (name, key string) {
	if name, key = s.verifyNode(r, true); name == "" || r.URL.Path != clusterPath && r.URL.Path != nodePath {
		return "", ""
	}
	if m, err := s.machines.Authenticate(ctx, name, key); err != nil || m.State != registry.Joined || m.Role != registry.Agent {
		return "", ""
	}
	return name, key
}

// NodeFromCertificate returns the node in the client certificate of a request. It is empty if the
// cluster does not accept the certificate, or if there is none.
func (s *Server) NodeFromCertificate(r *http.Request) string {
	name, key := s.verifyNode(r, false)
	if name == "" {
		return ""
	}
	if _, err := s.machines.Authenticate(r.Context(), name, key); err != nil {
		return ""
	}
	return name
}

// IsServer reports whether a request has the client certificate of kelp itself, which only servers have.
func (s *Server) IsServer(r *http.Request) bool {
	leaf := s.verifyClient(r, false)
	return leaf != nil && leaf.Subject.CommonName == serverUser
}

// verifyNode returns the name and key in a node's client certificate. They are empty unless the
// cluster's CA signed it.
func (s *Server) verifyNode(r *http.Request, atAnyDate bool) (name, key string) {
	leaf := s.verifyClient(r, atAnyDate)
	if leaf == nil || !slices.Contains(leaf.Subject.Organization, "system:nodes") {
		return "", ""
	}
	return registry.Identity(leaf)
}

// verifyClient returns the client certificate of a request if a CA that the cluster trusts now has
// signed it, and otherwise nil.
func (s *Server) verifyClient(r *http.Request, atAnyDate bool) *x509.Certificate {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return nil
	}
	leaf, at := r.TLS.PeerCertificates[0], s.now()
	if atAnyDate && leaf.NotAfter.Before(at) {
		at = leaf.NotAfter
	}
	if atAnyDate && leaf.NotBefore.After(at) { // the clock was set back
		at = leaf.NotBefore
	}
	if pki.VerifyChain(r.TLS.PeerCertificates, pki.CAFiles(s.cfg.Paths(), pki.ClientCA).Cert, x509.ExtKeyUsageClientAuth, at) != nil {
		return nil
	}
	return leaf
}
