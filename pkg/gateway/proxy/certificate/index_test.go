package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"
)

func TestFindsCertificatesByName(t *testing.T) {
	t.Parallel()
	usable, err := SelfSigned()
	if err != nil {
		t.Fatal(err)
	}
	with := func(name string, valid time.Duration, hosts ...string) *tls.Certificate {
		c := *usable
		c.Leaf = &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, DNSNames: hosts, NotAfter: time.Now().Add(valid), PublicKey: usable.Leaf.PublicKey, PublicKeyAlgorithm: usable.Leaf.PublicKeyAlgorithm,
		}
		return &c
	}
	index := NewIndex([]*tls.Certificate{
		with("expired", -time.Hour, "app.example.com"), with("app", time.Hour, "App.example.com", "*.apps.example.com"), with("newer", 2*time.Hour, "app.example.com"),
		with("old.example.com", -time.Hour, "old.example.com"), with("common.example.com", time.Hour),
	})
	for server, want := range map[string]string{
		"app.example.com": "app", "APP.example.com.": "app", "one.apps.example.com": "app", "two.one.apps.example.com": "", "apps.example.com": "", "": "",
		"old.example.com": "old.example.com", "common.example.com": "common.example.com",
	} {
		got := ""
		hello := &tls.ClientHelloInfo{
			ServerName: server, SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256}, SupportedCurves: []tls.CurveID{tls.CurveP256},
		}
		if c := index.Find(hello); c != nil {
			got = c.Leaf.Subject.CommonName
		}
		if got != want {
			t.Errorf("%q gets the certificate %q, want %q", server, got, want)
		}
	}
}
