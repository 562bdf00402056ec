package proxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// tlsRoute publishes a listener of the protocol TLS for *.tls.test, and a route for one name.
func (f *fixture) tlsRoute(port int32, mode routing.TLSMode, name string, rule routing.Rule) {
	rule.Matches, rule.Passthrough = nil, true
	f.documents.Update(document(routing.KindListener, fmt.Sprint(port), routing.Listener{
		Parent: "Gateway/shop/tls", Name: fmt.Sprint(port), Port: port, PublicPort: 443, Protocol: routing.HTTPS, TLSMode: mode, Hostname: "*.tls.test", Certificates: []string{"certificate"},
	}))
	f.documents.Update(document(routing.KindRoute, fmt.Sprint(name, port), routing.Route{
		Kind: routing.TLSRouteKind, Name: name, Created: time.Unix(2, 0), Rules: []routing.Rule{rule},
		Attachments: []routing.Attachment{{Parent: "Gateway/shop/tls", Listener: fmt.Sprint(port), Hostnames: []string{name}}},
	}.Guarded()))
}

// awaitStream waits until a connection for a name has this certificate and response, or the error EOF.
func (f *fixture) awaitStream(port int32, name, want string) {
	f.Helper()
	f.eventually(name+" has "+want, func() error {
		var got []byte
		c, err := tls.Dial("tcp", net.JoinHostPort(loopback, fmt.Sprint(port)), &tls.Config{InsecureSkipVerify: true, ServerName: name})
		if err == nil {
			defer c.Close()
			_, _ = fmt.Fprintf(c, "GET / HTTP/1.0\r\nHost: %s\r\n\r\n", name)
			got, err = io.ReadAll(c)
			_, body, _ := strings.Cut(string(got), "\r\n\r\n")
			got = []byte(c.ConnectionState().PeerCertificates[0].DNSNames[0] + " " + body)
		} else if errors.Is(err, io.EOF) {
			got = []byte("EOF")
		}
		if !strings.HasPrefix(string(got), want) {
			return fmt.Errorf("got %q, %v", got, err)
		}
		return nil
	})
}

func TestTLSRoutesGetWholeConnections(t *testing.T) {
	t.Parallel()
	f, ending := start(t), reservePort(t)
	describe := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "tls=%t forwarded=%q", r.TLS != nil, r.Header.Get("X-Forwarded-For"))
	})
	own := httptest.NewTLSServer(describe)
	defer own.Close()
	f.service("own", own.Listener.Addr().String())
	f.service("plain", backendFor(t, describe))
	encrypted, weighted := prefix("/", "own"), prefix("/", "missing", "plain")
	encrypted.Backends[0].TLS, weighted.Backends[0].Weight = &routing.BackendTLS{SkipVerify: true}, 0
	f.tlsRoute(f.https, routing.Passthrough, "own.tls.test", encrypted)
	f.tlsRoute(ending, routing.Terminate, "plain.tls.test", weighted)
	f.tlsRoute(ending, routing.Terminate, "again.tls.test", encrypted)
	f.tlsRoute(ending, routing.Terminate, "missing.tls.test", prefix("/", "missing"))
	f.awaitStream(f.https, "own.tls.test", `example.com tls=true forwarded=""`)
	f.awaitStream(ending, "plain.tls.test", `app.example.com tls=false forwarded=""`)
	f.awaitStream(ending, "again.tls.test", `app.example.com tls=true forwarded=""`)
	for _, name := range []string{"missing.tls.test", "other.tls.test", "other.test", ""} {
		f.awaitStream(ending, name, "EOF")
	}
	f.awaitStream(f.https, "other.tls.test", "app.example.com 404") // the port also has the listener of Ingresses

	// An older site keeps its name, and its other paths do not lead to the backend of the TLSRoute.
	f.documents.Update(document(routing.KindRoute, "older", routing.Route{
		Kind: "Ingress", Created: time.Unix(1, 0), Rules: []routing.Rule{prefix("/app", "plain")},
		Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{"own.tls.test"}}},
	}))
	f.awaitStream(f.https, "own.tls.test", "app.example.com 404")
}
