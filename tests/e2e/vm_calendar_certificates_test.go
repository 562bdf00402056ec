//go:build vm

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// calendarEndpoint is a URL of the machine, and the only CA that its clients trust.
type calendarEndpoint struct {
	host string
	port int
	path string
	ca   string // PEM
}

func (c *calendar) findEndpoints() {
	cluster := c.run("curl -sSfk https://127.0.0.1:6443/cacerts")
	acme := c.run("curl -sSfk https://127.0.0.1:15000/roots/0")
	internal := c.kubectl("-n", "kube-system", "get", "secret/gateway-ca", `-o=go-template={{index .data "tls.crt" | base64decode}}`)
	c.endpoints = []calendarEndpoint{
		{host: "kubernetes", port: 6443, path: "/ping", ca: cluster},
		{host: "demo.example.com", port: 443, path: "/", ca: acme},
		{host: "intranet.example.com", port: 443, path: "/", ca: internal},
	}
}

// certificateOf requests an endpoint like a client with the date of the machine.
func (c *calendar) certificateOf(ctx context.Context, e calendarEndpoint, now time.Time) (*x509.Certificate, error) {
	trust := &tls.Config{ServerName: e.host, RootCAs: x509.NewCertPool(), Time: func() time.Time { return now }}
	trust.RootCAs.AppendCertsFromPEM([]byte(e.ca))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+c.Addresses[e.port]+e.path, nil)
	if err != nil {
		return nil, err
	}
	request.Host = e.host
	transport := http.Transport{DisableKeepAlives: true, TLSClientConfig: trust}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", e.host, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", e.host, response.Status)
	}
	return response.TLS.PeerCertificates[0], nil
}

// checkCertificatesAreValid does not wait, because kelp must renew them before they expire.
func (c *calendar) checkCertificatesAreValid() {
	ctx, cancel := context.WithTimeout(c.t.Context(), calendarLimit)
	defer cancel()
	soon := c.now().Add(time.Minute) // one can be issued during the check
	for _, e := range c.endpoints {
		if _, err := c.certificateOf(ctx, e, soon); err != nil {
			c.t.Errorf("day %d: %v", c.day, err)
		}
	}
}

// checkRenewals waits until each certificate is valid, and has more than a third of its time left.
func (c *calendar) checkRenewals() {
	c.expect("certificates are renewed", func(ctx context.Context) (all error) {
		now := c.now()
		for _, e := range c.endpoints {
			leaf, err := c.certificateOf(ctx, e, now)
			if err == nil && leaf.NotAfter.Sub(now) < leaf.NotAfter.Sub(leaf.NotBefore)/3 {
				err = fmt.Errorf("%s: the certificate expires at %s", e.host, leaf.NotAfter)
			}
			all = errors.Join(all, err)
		}
		return all
	})
	c.copyKubeconfig()
}

// copyKubeconfig takes the current credentials. kubectl has another date, so it cannot verify the server.
func (c *calendar) copyKubeconfig() {
	c.useKubeconfig(c.run("sed 's/certificate-authority.*/insecure-skip-tls-verify: true/' /etc/kelp/kubeconfig.yaml"))
}
