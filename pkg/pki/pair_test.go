package pki

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestSeparateCASignsServingCertificates(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ca, err := NewCA("websites", now)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.IssueServing(now, 90*day, "app.example.com", "*.example.org")
	if err != nil {
		t.Fatal(err)
	}
	found, err := pair.parse()
	if err != nil || !matches(found) {
		t.Fatalf("the key does not match the certificate: %v", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.Cert)
	for _, name := range []string{"app.example.com", "any.example.org"} {
		if _, err := found.Chain[0].Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
			t.Error(err)
		}
	}
}
