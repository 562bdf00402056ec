package backend

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"sync"
	"weak"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// tlsClients contains the transports for backends with TLS, by a hash of their configuration. They
// exist as long as a route uses them.
type tlsClients struct {
	external dialFunc
	mu       sync.Mutex
	known    map[[sha256.Size]byte]weak.Pointer[transports]
}

func (c *tlsClients) transports(b *routing.Backend, certificate *tls.Certificate) (*transports, error) {
	key, err := json.Marshal([]any{b.TLS, b.Protocol, b.Address != ""})
	if err != nil {
		return nil, fmt.Errorf("encode TLS configuration: %w", err)
	}
	if certificate != nil {
		key = append(key, certificate.Certificate[0]...)
	}
	hash := sha256.Sum256(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.known[hash].Value(); known != nil {
		return known, nil
	}
	created, err := c.create(b, certificate)
	if err != nil {
		return nil, err
	}
	if c.known == nil {
		c.known = map[[sha256.Size]byte]weak.Pointer[transports]{}
	}
	c.known[hash] = weak.Make(created)
	runtime.AddCleanup(created, c.forget, hash)
	return created, nil
}

func (c *tlsClients) forget(hash [sha256.Size]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known[hash].Value() == nil {
		delete(c.known, hash)
	}
}

func (c *tlsClients) create(b *routing.Backend, certificate *tls.Certificate) (*transports, error) {
	config, err := tlsConfig(b.TLS, certificate)
	if err != nil {
		return nil, err
	}
	created := &transports{scheme: "https", http: newTransport(), upgrade: newTransport()}
	for _, t := range []*http.Transport{created.http, created.upgrade} {
		t.TLSClientConfig = config.Clone()
		if b.Address != "" {
			t.DialContext = c.external
		}
	}
	created.upgrade.TLSClientConfig.NextProtos = []string{"http/1.1"}
	return created, useHTTP2(created.http)
}

func tlsConfig(b *routing.BackendTLS, certificate *tls.Certificate) (*tls.Config, error) {
	config := &tls.Config{
		ServerName: b.ServerName, InsecureSkipVerify: b.SkipVerify, //nolint:gosec // the user decides
		ClientSessionCache: tls.NewLRUClientSessionCache(0),
	}
	if certificate != nil {
		config.Certificates = []tls.Certificate{*certificate}
	}
	if b.CAs != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(b.CAs)) {
			return nil, errors.New("the CAs for the backend are not PEM certificates")
		}
	}
	if !b.SkipVerify && len(b.SubjectAltNames) > 0 {
		config.InsecureSkipVerify = true // VerifyConnection replaces the check of ServerName
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return verify(state.PeerCertificates, config.RootCAs, b.SubjectAltNames)
		}
	}
	return config, nil
}

// verify checks that a CA issued a certificate, and that it is valid for one of the names.
func verify(chain []*x509.Certificate, roots *x509.CertPool, names []string) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(options)
	if err == nil && !slices.ContainsFunc(names, func(name string) bool {
		return chain[0].VerifyHostname(name) == nil || slices.ContainsFunc(chain[0].URIs, func(u *url.URL) bool { return u.String() == name })
	}) {
		err = fmt.Errorf("it is not valid for %v", names)
	}
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
