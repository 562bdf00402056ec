package users

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	document = "users"
	// MaxCertificates keeps the document far below the size of a value in etcd.
	MaxCertificates = 2000
)

// Certificate is the record of a client certificate.
type Certificate struct {
	User    string    `json:"user"`
	Groups  []string  `json:"groups,omitempty"`
	Issued  time.Time `json:"issued"`
	Expires time.Time `json:"expires"`
	// Key is the SHA-256 of its public key.
	Key     string `json:"key"`
	Revoked bool   `json:"revoked"`
	// Server is set if it is in the kubeconfig on that server, and was not printed.
	Server string `json:"server,omitempty"`
}

// records is the content of the document.
type records struct {
	Certificates []Certificate `json:"certificates,omitempty"`
	// Revoked has the time of the last revocation of each user.
	Revoked map[string]time.Time `json:"revoked,omitempty"`
}

// ErrRevoked reports a certificate whose user was revoked after it was issued.
var ErrRevoked = errors.New("the client certificate was revoked")

// accepts reports whether a certificate is not revoked. Signers date certificates back, so one that is newer than the
// revocation needs a record at first. A record holds for the key, which a renewal keeps.
func (r records) accepts(c *x509.Certificate) bool {
	revoked, wasRevoked := r.Revoked[c.Subject.CommonName]
	if !wasRevoked {
		return true
	}
	key := keyOf(c)
	if i := slices.IndexFunc(r.Certificates, func(known Certificate) bool { return known.Key == key && known.User == c.Subject.CommonName }); i >= 0 {
		return !r.Certificates[i].Revoked
	}
	return c.NotBefore.After(revoked)
}

func keyOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// CheckName returns an error for the name of a node or a component, whose certificates kelp manages itself.
func CheckName(user string) error {
	switch {
	case strings.HasPrefix(user, "system:node:"):
		return fmt.Errorf("%s is the name of a node: kelp node evict takes its access away", user)
	case pki.IsComponent(user):
		return fmt.Errorf("%s is the name of a component of kelp", user)
	}
	return nil
}

// Record adds a new certificate to the list, and drops the expired ones.
func Record(ctx context.Context, s *state.Store, c *x509.Certificate) error {
	return state.Update(ctx, s, document, func(r *records) error {
		r.add(c, "", time.Now())
		if len(r.Certificates) > MaxCertificates {
			return fmt.Errorf("the list already has %d certificates that have not expired", MaxCertificates)
		}
		return nil
	})
}

func (r *records) add(c *x509.Certificate, server string, now time.Time) {
	r.Certificates = slices.DeleteFunc(r.Certificates, func(known Certificate) bool { return now.After(known.Expires) })
	r.Certificates = append(r.Certificates, Certificate{
		User: c.Subject.CommonName, Groups: c.Subject.Organization, Issued: now.UTC().Truncate(time.Second), Expires: c.NotAfter,
		Key: keyOf(c), Server: server,
	})
}

// List returns the certificates that kelp kubeconfig has printed, and that have not expired, the oldest first.
func List(ctx context.Context, s *state.Store) ([]Certificate, error) {
	r, err := state.Get[records](ctx, s, document)
	return slices.DeleteFunc(r.Certificates, func(c Certificate) bool { return c.Server != "" || time.Now().After(c.Expires) }), err
}

// Revoke rejects all certificates that a user has now. It returns how many of them were listed as valid.
func Revoke(ctx context.Context, s *state.Store, user string) (listed int, err error) {
	if err := CheckName(user); err != nil {
		return 0, err
	}
	err = state.Update(ctx, s, document, func(r *records) error {
		listed = r.revoke(user, time.Now())
		return nil
	})
	return listed, err
}

func (r *records) revoke(user string, now time.Time) (listed int) {
	if r.Revoked == nil {
		r.Revoked = map[string]time.Time{}
	}
	if now.After(r.Revoked[user]) { // a clock that is behind must not take back an earlier revocation
		r.Revoked[user] = now.UTC()
	}
	for i, c := range r.Certificates {
		if c.User != user {
			continue
		}
		if !c.Revoked && c.Server == "" && now.Before(c.Expires) {
			listed++
		}
		r.Certificates[i].Revoked = true
	}
	return listed
}

// Check returns ErrRevoked if the servers reject a certificate.
func Check(ctx context.Context, s *state.Store, c *x509.Certificate) error {
	r, err := state.Get[records](ctx, s, document)
	if err == nil && !r.accepts(c) {
		return ErrRevoked
	}
	return err
}
