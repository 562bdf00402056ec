package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"time"

	"github.com/kelp-project/kelp/pkg/pki"
)

// kubeletCertificate returns a certificate for the addresses of all fake nodes, from the CA of the measured server.
func (c *judgedCluster) kubeletCertificate(ctx context.Context) (none tls.Certificate, _ error) {
	text, err := c.host.Shell(ctx, "cd /var/lib/kelp/server/tls; cat kubelet-ca.crt kubelet-ca.key")
	if err != nil {
		return none, err
	}
	ca, err := tls.X509KeyPair([]byte(text), []byte(text))
	if err != nil {
		return none, fmt.Errorf("parse CA of the kubelets: %w", err)
	}
	key, _, err := pki.NewKey()
	if err != nil {
		return none, err
	}
	template := &x509.Certificate{
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for i := range c.nodes() {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(fakeAddress(i)))
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey)
	if err != nil {
		return none, fmt.Errorf("issue certificate for fake kubelets: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{signed}, PrivateKey: key}, nil
}
