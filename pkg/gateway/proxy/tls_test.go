package proxy

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// listener publishes an HTTPS listener of a Gateway, with a route for its hostname.
func (f *fixture) listener(name string, l routing.Listener) {
	l.Parent, l.Name, l.Port, l.PublicPort, l.Protocol = "Gateway/shop/web", name, f.https, 443, routing.HTTPS
	f.documents.Update(document(routing.KindListener, name, l))
	f.documents.Update(document(routing.KindRoute, name, routing.Route{
		Kind: "HTTPRoute", Namespace: "shop", Name: name, Rules: []routing.Rule{prefix("/", "web")},
		Attachments: []routing.Attachment{{Parent: l.Parent, Listener: name}},
	}))
}

// status returns the status for a server name and a host.
func (f *fixture) statusOf(config *tls.Config, host string) (int, error) {
	transport := &http.Transport{TLSClientConfig: config}
	defer transport.CloseIdleConnections()
	r, err := http.NewRequestWithContext(f.Context(), http.MethodGet, fmt.Sprintf("https://%s:%d/", loopback, f.https), nil)
	if err != nil {
		return 0, err
	}
	r.Host = host
	response, err := (&http.Client{Transport: transport}).Do(r)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, response.Body.Close()
}

func TestListenersRequireTheirServerName(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, func(http.ResponseWriter, *http.Request) {}))
	ca := certificateFor("clients")
	f.listener("second", routing.Listener{Hostname: "second.example.org"})
	f.listener("wildcard", routing.Listener{Hostname: "*.example.net"})
	f.listener("exact", routing.Listener{Hostname: "exact.example.net"})
	f.listener("clients", routing.Listener{Hostname: "clients.example.org", ClientCAs: string(ca.Data[corev1.TLSCertKey])})
	f.listener("optional", routing.Listener{Hostname: "optional.example.org", ClientCAs: string(ca.Data[corev1.TLSCertKey]), ClientCertificateOptional: true})
	f.eventually("all routes are served", func() error {
		if n := f.current.Load().routes; n != 5 {
			return fmt.Errorf("there are %d", n)
		}
		return nil
	})
	valid, other := keyPair(t, ca), keyPair(t, certificateFor("other"))
	for _, c := range []struct {
		server, host string
		certificate  *tls.Certificate
		want         int // 0 if the connection fails
	}{
		{"second.example.org", "second.example.org", nil, 200},
		{"second.example.org", "app.example.com", nil, 404},
		{"app.example.com", "second.example.org", nil, 421},
		{"app.example.com", "app.example.com", nil, 404},
		{"", "second.example.org", nil, 200},
		{"a.example.net", "b.example.net", nil, 200},
		{"a.example.net", "exact.example.net", nil, 421},
		{"exact.example.net", "a.example.net", nil, 421},
		{"clients.example.org", "clients.example.org", nil, 0},
		{"clients.example.org", "clients.example.org", &other, 0},
		{"clients.example.org", "clients.example.org", &valid, 200},
		{"second.example.org", "clients.example.org", &valid, 421},
		{"", "clients.example.org", nil, 421},
		{"optional.example.org", "optional.example.org", nil, 200},
		{"optional.example.org", "optional.example.org", &other, 200},
	} {
		config := &tls.Config{InsecureSkipVerify: true, ServerName: c.server}
		if c.certificate != nil {
			config.Certificates = []tls.Certificate{*c.certificate}
		}
		if got, err := f.statusOf(config, c.host); got != c.want {
			t.Errorf("server name %q, host %q, certificate %t: status %d, want %d (%v)", c.server, c.host, c.certificate != nil, got, c.want, err)
		}
	}
}

func TestSelectsCertificates(t *testing.T) {
	t.Parallel()
	f := start(t)
	automatic := certificateFor("automatic", "new.example.com")
	automatic.Labels[routing.Label] = routing.KindAutomaticCertificate
	f.documents.Update(automatic)
	f.documents.Update(certificateFor("special", "special.example.org"))
	f.listener("special", routing.Listener{Hostname: "special.example.org", Certificates: []string{"special"}})
	for server, want := range map[string]string{
		"app.example.com": "certificate", "one.apps.example.com": "certificate", "new.example.com": "automatic", "special.example.org": "special",
		"unknown.example.com": "certificate", "": "certificate",
	} {
		f.eventually(server+" has its certificate", func() error {
			c, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", loopback, f.https), &tls.Config{InsecureSkipVerify: true, ServerName: server})
			if err != nil {
				return err
			}
			defer c.Close()
			if got := c.ConnectionState().PeerCertificates[0].Subject.CommonName; got != want {
				return fmt.Errorf("got %s, want %s", got, want)
			}
			return nil
		})
	}
}

func TestServesChallenges(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.documents.Update(document(routing.KindChallenge, "challenge", routing.Challenge{Host: loopback, Path: "/.well-known/acme-challenge/token", Response: "proof"}))
	f.eventually("the challenge is served", func() error { return status(http.Get(f.url(f.http, "/.well-known/acme-challenge/token"))) })
}
