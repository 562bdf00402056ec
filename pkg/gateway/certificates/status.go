package certificates

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

// statusKey is the key of the Status in the Secret of a certificate.
const statusKey = "status"

// Status describes an automatic certificate.
type Status struct {
	Host string `json:"host"`
	// Server is the ACME server that issued the certificate. Empty is the internal CA.
	Server string `json:"server,omitempty"`
	// Failure is set if the last order failed.
	Failure *Failure `json:"failure,omitempty"`
	// UnusedSince is set while no listener needs the certificate.
	UnusedSince time.Time `json:"unusedSince,omitzero"`
}

// Failure describes orders that failed since the last success.
type Failure struct {
	Server string    `json:"server"`
	Count  int       `json:"count"`
	Reason string    `json:"reason"` // of the last one
	Retry  time.Time `json:"retry"`
	// DNS contains the settings of DNS-01 that the last order used. Empty is HTTP-01.
	DNS string `json:"dns,omitempty"`
}

// certificate is an automatic certificate with its key, in PEM. If leaf is nil, it must be issued.
type certificate struct {
	Status
	pki.Pair
	leaf *x509.Certificate
}

// StatusOf returns the status of the certificate in a Secret. It reports false for Secrets that
// contain something else.
func StatusOf(secret *corev1.Secret) (s Status, ok bool) {
	ok = secret.Labels[routing.Label] == routing.KindAutomaticCertificate && json.Unmarshal(secret.Data[statusKey], &s) == nil && s.Host != ""
	return s, ok
}

// certificateIn returns the certificate in a Secret. It reports false for Secrets that contain something
// else.
func certificateIn(secret *corev1.Secret) (certificate, bool) {
	status, ok := StatusOf(secret)
	if !ok {
		return certificate{}, false
	}
	pair := pki.Pair{Cert: secret.Data[corev1.TLSCertKey], Key: secret.Data[corev1.TLSPrivateKeyKey]}
	return certificate{Status: status, Pair: pair, leaf: leafOf(pair.Cert)}, true
}

// secretOf returns the name of the Secret with the certificate for a host name.
func secretOf(host string) string {
	return documents.NameOf(names.GatewayCertificates, routing.KindAutomaticCertificate, host)
}

// leafOf returns the first certificate of a chain in PEM, or nil if it is invalid.
func leafOf(chain []byte) *x509.Certificate {
	parsed, err := pki.ParseChain(chain)
	if err != nil {
		return nil
	}
	return parsed[0]
}

// data returns the content of the Secret of a certificate.
func (c certificate) data() (map[string][]byte, error) {
	status, err := json.Marshal(c.Status)
	if err != nil {
		return nil, fmt.Errorf("encode status of the certificate for %s: %w", c.Host, err)
	}
	return map[string][]byte{corev1.TLSCertKey: c.Cert, corev1.TLSPrivateKeyKey: c.Key, statusKey: status}, nil
}
