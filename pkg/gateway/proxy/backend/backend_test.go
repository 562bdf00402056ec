package backend

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestDecide(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outcome outcome
		want    action
	}{
		"a response":                           {outcome{connected: true}, finish},
		"no connection":                        {outcome{broken: true, replayable: true, last: true}, failOver},
		"no connection to many endpoints":      {outcome{broken: true, replayable: true, last: true, failures: maxUnreachable}, finish},
		"a broken GET request":                 {outcome{broken: true, connected: true, replayable: true, idempotent: true, last: true}, failOver},
		"a GET request that breaks backends":   {outcome{broken: true, connected: true, replayable: true, idempotent: true, last: true, failures: maxBroken}, finish},
		"a broken POST request":                {outcome{broken: true, connected: true, replayable: true, last: true}, finish},
		"a broken POST request with retries":   {outcome{broken: true, connected: true, replayable: true}, retry},
		"a broken request whose body was read": {outcome{broken: true, connected: true}, finish},
		"a timeout":                            {outcome{broken: true, connected: true, replayable: true, timeout: true, idempotent: true, last: true}, finish},
		"a timeout with retries":               {outcome{broken: true, connected: true, replayable: true, timeout: true, idempotent: true}, retry},
		"a status that is retried":             {outcome{connected: true, replayable: true, retried: true}, retry},
		"the last status that is retried":      {outcome{connected: true, replayable: true, retried: true, last: true}, finish},
		"an invalid certificate":               {outcome{broken: true, connected: true, replayable: true, idempotent: true, rejected: true}, finish},
		"a client that has left":               {outcome{broken: true, replayable: true, canceled: true}, finish},
	} {
		if got := c.outcome.decide(); got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyTheCurrentAttemptReadsTheBody(t *testing.T) {
	t.Parallel()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://app.example.com/", strings.NewReader("order"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := newBody(r, false)
	if err != nil {
		t.Fatal(err)
	}
	failed := b.reader(func() {})
	if !b.release() {
		t.Fatal("an attempt that did not read the body prevents another one")
	}
	second := b.reader(func() {})
	if n, err := failed.Read(make([]byte, 5)); err == nil {
		t.Errorf("a finished attempt read %d bytes", n)
	}
	if text, err := io.ReadAll(second); err != nil || string(text) != "order" {
		t.Errorf("the next attempt got %q, %v", text, err)
	}
	if b.release() {
		t.Error("a body that was read can be sent again")
	}
}

// The server closes the body of a request when the response starts, which can be before the last read
// of the transport.
func TestBodyCanBeClosedAfterItsLastByte(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b, err := newBody(r, false)
		if err != nil {
			t.Error(err)
			return
		}
		reader := b.reader(func() {})
		if _, err := io.CopyN(w, reader, r.ContentLength); err != nil {
			t.Error(err)
		}
		_ = r.Body.Close()
		if _, err := io.Copy(io.Discard, reader); err != nil {
			t.Errorf("read after the last byte: %v", err)
		}
	}))
	defer server.Close()
	if got, err := read(t, upstream(t, routing.Backend{}, server.Listener.Addr().String()), http.MethodPost, "order"); got != "order" {
		t.Errorf("got %q, %v", got, err)
	}
}

// sliceOf returns an EndpointSlice with endpoints such as "10.0.0.1 ready".
func sliceOf(name string, family discoveryv1.AddressType, port int32, endpoints ...string) *discoveryv1.EndpointSlice {
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: "web"}},
		AddressType: family, Ports: []discoveryv1.EndpointPort{{Port: &port}},
	}
	for _, e := range endpoints {
		address, state, _ := strings.Cut(e, " ")
		ready, terminating := state == "ready", state == "terminating"
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{address}, Conditions: discoveryv1.EndpointConditions{Ready: &ready, Serving: new(ready || terminating), Terminating: &terminating},
		})
	}
	return slice
}

func TestEndpointsOfServices(t *testing.T) {
	t.Parallel()
	s := NewServices()
	set := s.Set(Port{"shop", "web", ""})
	check := func(what string, want ...string) {
		t.Helper()
		var got []string
		for _, e := range set.Endpoints() {
			got = append(got, e.Address)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: endpoints %q, want %q", what, got, want)
		}
	}
	check("at the start")
	s.Replace([]*discoveryv1.EndpointSlice{sliceOf("a", discoveryv1.AddressTypeIPv4, 80, "10.0.0.1 ready", "10.0.0.2 terminating", "10.0.0.3 starting")})
	check("with a ready endpoint", "10.0.0.1:80")
	first := set.Endpoints()[0]
	s.Update(sliceOf("b", discoveryv1.AddressTypeIPv4, 8080, "10.0.0.4 ready"))
	s.Update(sliceOf("c", discoveryv1.AddressTypeIPv6, 80, "fd00::1 ready"))
	check("with another slice", "10.0.0.1:80", "10.0.0.4:8080")
	if set.Endpoints()[0] != first {
		t.Error("an endpoint that remains has lost its counters")
	}
	s.Delete(sliceOf("b", discoveryv1.AddressTypeIPv4, 8080))
	s.Update(sliceOf("a", discoveryv1.AddressTypeIPv4, 80, "10.0.0.1 terminating"))
	check("with IPv6 only", "[fd00::1]:80")
	s.Delete(sliceOf("c", discoveryv1.AddressTypeIPv6, 80))
	check("with the last endpoint", "10.0.0.1:80")
	s.Release(Port{"shop", "web", "other"})
	if s.Set(Port{"shop", "web", ""}) != set {
		t.Error("a port that is in use was removed")
	}
	s.Release(Port{"shop", "web", ""})
	s.Replace(nil)
	if len(s.services) > 0 {
		t.Errorf("%d services remain after the last object", len(s.services))
	}
}

// upstream returns an Upstream for the addresses, with transports of its own.
func upstream(t *testing.T, b routing.Backend, addresses ...string) *Upstream {
	t.Helper()
	clients, err := NewClients()
	if err != nil {
		t.Fatal(err)
	}
	// The default timeouts are too short for a busy machine.
	u, err := NewUpstream(NewServices(), clients, &routing.Rule{ConnectTimeout: time.Minute}, &b, nil)
	if err != nil {
		t.Fatal(err)
	}
	u.clients.http.TLSHandshakeTimeout = time.Minute
	if u.set != nil {
		list := []*Endpoint{}
		for _, a := range addresses {
			list = append(list, newEndpoint(u.set, a))
		}
		u.set.current.Store(&list)
	}
	return u
}

func pemOf(certificate []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
}

func read(t *testing.T, u *Upstream, method, body string) (string, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://app.example.com/", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	response, err := u.RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

func TestUnreachableEndpointsAreSkipped(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) }))
	defer server.Close()
	const closed = "127.0.0.1:1" // no parallel test can get this port
	u := upstream(t, routing.Backend{}, closed, server.Listener.Addr().String())
	for range 20 {
		for _, c := range [][2]string{{http.MethodGet, ""}, {http.MethodPost, "order"}} {
			if got, err := read(t, u, c[0], c[1]); err != nil || got != c[1] {
				t.Fatalf("%s: got %q, %v", c[0], got, err)
			}
		}
	}
	// An endpoint is avoided only for avoidTime, which may have passed since its last failure.
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if _, err := read(t, u, http.MethodGet, ""); err != nil {
			t.Fatal(err)
		}
		if !u.set.Endpoints()[0].avoided() {
			return errors.New("the endpoint without a server still gets requests")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

// Servers close idle connections, and some do so at the moment of the next request.
func TestClosedIdleConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "text") }))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	u := upstream(t, routing.Backend{}, server.Listener.Addr().String())
	for i := range 10 {
		if i == 5 {
			server.CloseClientConnections()
		}
		if _, err := read(t, u, http.MethodGet, ""); err != nil {
			t.Fatal(err)
		}
	}
	if n := connections.Load(); n != 2 {
		t.Errorf("there were %d connections, want 2", n)
	}
	if u.set.Endpoints()[0].active.Load() != 0 {
		t.Error("there are active requests after the last response")
	}
}

func TestTooLargeHeadersAreAnError(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Large", strings.Repeat("x", 2*maxHeader))
	}))
	defer server.Close()
	u := upstream(t, routing.Backend{}, server.Listener.Addr().String())
	if _, err := read(t, u, http.MethodGet, ""); err == nil || !strings.Contains(err.Error(), "headers exceeded") {
		t.Errorf("got %v, want an error about the size", err)
	}
}

func TestVerifiesCertificatesOfBackends(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.TLS.ServerName) }))
	defer server.Close()
	ca := pemOf(server.Certificate().Raw)
	for _, c := range []struct {
		tls  routing.BackendTLS
		want string // empty for an error
	}{
		{routing.BackendTLS{ServerName: "example.com", CAs: ca}, "example.com"}, {routing.BackendTLS{ServerName: "example.com"}, ""}, {routing.BackendTLS{ServerName: "other.example.org", CAs: ca}, ""},
		{routing.BackendTLS{ServerName: "other.example.org", SkipVerify: true}, "other.example.org"},
		{routing.BackendTLS{ServerName: "other.example.org", CAs: ca, SubjectAltNames: []string{"wrong.example.org", "example.com"}}, "other.example.org"},
		{routing.BackendTLS{ServerName: "example.com", CAs: ca, SubjectAltNames: []string{"wrong.example.org"}}, ""},
	} {
		u := upstream(t, routing.Backend{TLS: &c.tls}, server.Listener.Addr().String())
		if got, err := read(t, u, http.MethodGet, ""); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%+v: got %q, %v", c.tls, got, err)
		}
	}
}

func TestExternalNamesDoNotLeadToTheNode(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for _, b := range []routing.Backend{{}, {Protocol: routing.BackendH2C}, {TLS: &routing.BackendTLS{SkipVerify: true}}} {
		b.Address = server.Listener.Addr().String()
		u := upstream(t, b)
		if got, err := read(t, u, http.MethodGet, ""); err == nil {
			t.Errorf("%+v: got %q from a loopback address", b, got)
		}
		for _, transport := range []*http.Transport{u.clients.http, u.clients.upgrade} { // the second one is for WebSockets
			if c, err := transport.DialContext(t.Context(), "tcp", b.Address); err == nil {
				t.Errorf("%+v: connected to %s", b, c.RemoteAddr())
			}
		}
	}
	internal := []netip.Prefix{netip.MustParsePrefix("10.42.0.0/16")}
	for address, want := range map[string]bool{"192.0.2.1": true, "10.43.0.1": true, "10.42.1.2": false, "::ffff:10.42.1.2": false, "169.254.169.254": false, "fe80::1%eth0": false} {
		if got := isExternal(netip.MustParseAddr(address), internal); got != want {
			t.Errorf("%s is external: %t", address, got)
		}
	}
}

func TestMetadataOfCloudsIsNotExternal(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"fd00:ec2::254": false, "fd20:ce::254": false, "100.100.100.200": false, "fd00::1": true} {
		if got := isExternal(netip.MustParseAddr(address), nil); got != want {
			t.Errorf("%s is external: %t", address, got)
		}
	}
}

// A client of HTTP/2 can send a length without a body, and a filter can set one. The backend would take
// the next request for the body.
func TestRequestsWithoutBodyHaveNoLength(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.Host, r.ContentLength, r.TransferEncoding)
	}))
	defer server.Close()
	u := upstream(t, routing.Backend{}, server.Listener.Addr().String())
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://app.example.com/", nil)
	r.Header = http.Header{"Content-Length": {"100"}, "Transfer-Encoding": {"chunked"}, "Host": {"other.example.com"}}
	response, err := u.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); string(text) != "app.example.com0[]" && string(text) != "app.example.com0 []" {
		t.Errorf("the backend received %s", text)
	}
}

// A client that leaves must not occupy a backend.
func TestCanceledRequestEnds(t *testing.T) {
	t.Parallel()
	received, ended := make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(received)
		<-r.Context().Done()
		close(ended)
	}))
	defer server.Close()
	ctx, cancel := context.WithCancel(t.Context())
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://app.example.com/", nil)
	u := upstream(t, routing.Backend{}, server.Listener.Addr().String())
	result := make(chan error, 1)
	go func() {
		response, err := u.RoundTrip(r)
		if err == nil {
			_ = response.Body.Close()
		}
		result <- err
	}()
	<-received
	cancel()
	if err := <-result; err == nil {
		t.Error("a canceled request has a response")
	}
	<-ended
}
