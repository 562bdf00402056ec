package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3/acme"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
)

// requestTimeout limits each request to the ACME server.
const requestTimeout = 30 * time.Second

// newServer returns the configured ACME server. It does not connect yet.
func newServer(settings config.ACME, kube kubernetes.Interface) (*acmeServer, error) {
	transport, ok := http.DefaultTransport.(*http.Transport) // with the proxy of the environment
	if !ok {
		return nil, errors.New("create HTTP client: the default transport was replaced")
	}
	transport = transport.Clone()
	if settings.CAFile != "" {
		text, err := os.ReadFile(settings.CAFile)
		if err != nil {
			return nil, fmt.Errorf("gateway.acme.caFile: %w", err)
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("gateway.acme.caFile: %s contains no certificate", settings.CAFile)
		}
		transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	}
	s := &acmeServer{settings: settings, limits: &limits{next: transport}, secrets: kube.CoreV1().Secrets(metav1.NamespaceSystem)}
	s.client = &acme.Client{
		Directory: settings.Server, UserAgent: "kelp", PollTimeout: orderTimeout, HTTPClient: &http.Client{Transport: s.limits, Timeout: requestTimeout},
	}
	return s, nil
}

// limits records until when the ACME server rejects requests, and whether it has created anything.
type limits struct {
	next    http.RoundTripper
	until   atomic.Int64 // Unix time
	date    atomic.Int64 // of the last response, in Unix time
	created atomic.Bool  // the server has created an account or an order
}

// RoundTrip implements http.RoundTripper.
func (l *limits) RoundTrip(req *http.Request) (*http.Response, error) {
	res, err := l.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		l.date.Store(date.Unix())
	}
	if res.StatusCode == http.StatusCreated {
		l.created.Store(true)
	}
	if res.StatusCode == http.StatusTooManyRequests || res.StatusCode == http.StatusServiceUnavailable {
		after := res.Header.Get("Retry-After")
		if seconds, err := strconv.Atoi(after); err == nil {
			l.until.Store(time.Now().Add(time.Duration(seconds) * time.Second).Unix())
		} else if at, err := http.ParseTime(after); err == nil {
			l.until.Store(at.Unix())
		}
	}
	return res, nil
}

// notBefore returns when the ACME server accepts requests again, or a time in the past if it does now.
func (s *acmeServer) notBefore() time.Time {
	if s == nil {
		return time.Time{}
	}
	return time.Unix(min(s.limits.until.Load(), time.Now().Add(longestRetry).Unix()), 0)
}

// isPremature reports whether a certificate is not valid yet, also by the clock of the ACME server. If
// only this machine is behind, visitors accept it, and each further order would have the same result.
func (s *acmeServer) isPremature(c *x509.Certificate, now time.Time) bool {
	date := s.limits.date.Load()
	return date != 0 && c.NotBefore.Sub(later(now, time.Unix(date, 0))) > maxSkew
}
