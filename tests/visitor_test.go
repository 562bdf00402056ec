//go:build e2e

package tests

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// visitor is an HTTP client on another machine. For all host names, it connects to the same host.
type visitor struct{ http.Client }

// newVisitor returns a client for the websites on a host. It verifies the certificate of
// shop.example.com.
func newVisitor(t *testing.T, s *server) *visitor {
	t.Helper()
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM([]byte(s.run(t, "cat /root/shop.crt"))) {
		t.Fatal("/root/shop.crt is not a certificate")
	}
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			return env.lab.Dial(ctx, network, net.JoinHostPort(s.Address, port))
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(c tls.ConnectionState) error {
			if c.ServerName != "shop.example.com" {
				return nil // the other names have certificates of the internal CA
			}
			_, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{DNSName: c.ServerName, Roots: trusted})
			return err
		}},
		ForceAttemptHTTP2: true,
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &visitor{http.Client{
		Transport: transport, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// get sends a request, and reads the response.
func (v *visitor) get(ctx context.Context, url string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := v.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response, err
}

// await waits until a URL has this status, and returns the response.
func (v *visitor) await(t *testing.T, url string, status int) *http.Response {
	t.Helper()
	var response *http.Response
	hosts.Eventually(t, podUp, fmt.Sprintf("%s has the status %d", url, status), func(ctx context.Context) (err error) {
		response, err = v.get(ctx, url)
		if err == nil && response.StatusCode != status {
			err = errors.New(response.Status)
		}
		return err
	})
	return response
}

// load sends requests all the time, one after another to each URL.
type load struct {
	stop    context.CancelFunc
	clients sync.WaitGroup

	mu       sync.Mutex
	requests map[string]int
	failures []string
}

// load starts clients for these URLs, one that keeps its connection, and one that opens a new one for
// each request.
func (v *visitor) load(t *testing.T, urls ...string) *load {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	l := &load{stop: stop, requests: map[string]int{}}
	t.Cleanup(func() { stop(); l.clients.Wait() })
	fresh := &visitor{v.Client}
	transport := v.Transport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	fresh.Transport = transport
	for _, url := range urls {
		for kind, client := range map[string]*visitor{"same connection": v, "new connections": fresh} {
			l.clients.Go(func() { l.run(ctx, client, url, kind) })
		}
	}
	return l
}

func (l *load) run(ctx context.Context, client *visitor, url, kind string) {
	pause := time.NewTicker(20 * time.Millisecond) // leaves the processor to the cluster
	defer pause.Stop()
	for {
		started := time.Now()
		response, err := client.get(ctx, url)
		if ctx.Err() != nil {
			return
		}
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		l.mu.Lock()
		l.requests[kind+" to "+url]++
		if err != nil {
			l.failures = append(l.failures, fmt.Sprintf("%s %s, after %s: %v", started.Format(time.TimeOnly), kind, time.Since(started).Round(time.Millisecond), err))
		}
		l.mu.Unlock()
		<-pause.C
	}
}

// awaitRequests waits until each client has sent some more requests.
func (l *load) awaitRequests(t *testing.T) {
	t.Helper()
	before := l.counts()
	hosts.Eventually(t, soon, "the clients send requests", func(context.Context) error {
		now := l.counts()
		for client := range l.counts() {
			if now[client] < before[client]+20 {
				return fmt.Errorf("%s: %d", client, now[client]-before[client])
			}
		}
		if len(now) == 0 {
			return errors.New("none has started")
		}
		return nil
	})
}

func (l *load) counts() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[string]int{}
	for client, n := range l.requests {
		counts[client] = n
	}
	return counts
}

// finish stops the clients. The test fails if a request has failed.
func (l *load) finish(t *testing.T) {
	t.Helper()
	l.stop()
	l.clients.Wait()
	t.Logf("requests: %v", l.requests)
	for i, failure := range l.failures {
		if i == 20 {
			t.Errorf("and %d others", len(l.failures)-i)
			break
		}
		t.Errorf("request failed: %s", failure)
	}
}
