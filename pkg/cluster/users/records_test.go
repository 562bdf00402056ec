package users

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/pki"
)

func certificate(user, key string, issued time.Time) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: user}, RawSubjectPublicKeyInfo: []byte(key),
		NotBefore: issued.Add(-pki.Backdate), NotAfter: issued.Add(24 * time.Hour),
	}
}

func TestRevocationRejectsOnlyEarlierCertificatesOfTheUser(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r records
	listed, ofFastClock := certificate("alice", "listed", now), certificate("alice", "fast", now.Add(3*time.Hour))
	r.add(listed, "", now)
	r.add(ofFastClock, "", now)
	if n := r.revoke("alice", now); n != 2 {
		t.Errorf("%d certificates were listed", n)
	}
	next := certificate("alice", "next", now)
	r.add(next, "", now)
	for name, c := range map[string]struct {
		certificate *x509.Certificate
		want        bool
	}{
		"a listed one":                       {listed, false},
		"one of a server whose clock is off": {ofFastClock, false},
		"one of an earlier release":          {certificate("alice", "old", now.Add(-time.Second)), false},
		"another user":                       {certificate("bob", "listed", now), true},
		"a new one, in the same second":      {next, true},
		"the renewal of that":                {certificate("alice", "next", now.Add(time.Minute)), true},
		"a later one without a record":       {certificate("alice", "later", now.Add(pki.Backdate+time.Minute)), true},
	} {
		if got := r.accepts(c.certificate); got != c.want {
			t.Errorf("%s: accepted is %t", name, got)
		}
	}
	if n := r.revoke("alice", now.Add(-48*time.Hour)); n != 1 || r.accepts(next) || r.accepts(certificate("alice", "old", now)) {
		t.Errorf("a revocation with a clock that is behind has found %d certificates, and left %+v", n, r)
	}
}

func TestExpiredRecordsAreDropped(t *testing.T) {
	t.Parallel()
	now := time.Now()
	var r records
	r.add(certificate("alice", "first", now), "", now)
	r.add(certificate("bob", "second", now.Add(25*time.Hour)), "", now.Add(25*time.Hour))
	if len(r.Certificates) != 1 || r.Certificates[0].User != "bob" {
		t.Errorf("got %+v", r.Certificates)
	}
}

func TestNodesAndComponentsAreNoUsers(t *testing.T) {
	t.Parallel()
	for name, isUser := range map[string]bool{
		"alice": true, pki.AdminUser: true, "system:kelp": false, "system:kelp:apiserver": false, "system:kube-scheduler": false, "system:node:a": false,
	} {
		if err := CheckName(name); (err == nil) != isUser {
			t.Errorf("%s: %v", name, err)
		}
	}
}
