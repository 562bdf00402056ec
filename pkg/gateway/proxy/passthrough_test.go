package proxy

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestPassthroughLeavesTLSToTheBackend(t *testing.T) {
	t.Parallel()
	f := start(t)
	own := httptest.NewTLSServer(http.HandlerFunc(echo))
	defer own.Close()
	f.service("own", own.Listener.Addr().String())
	f.serveAll(echo)
	publish := func(name string, created int64, rule routing.Rule) {
		f.documents.Update(document(routing.KindRoute, name, routing.Route{
			Kind: "Ingress", Name: name, Created: time.Unix(created, 0), Rules: []routing.Rule{rule},
			Attachments: []routing.Attachment{{Parent: "Ingress", Listener: "https", Hostnames: []string{"own.example.com"}}},
		}))
	}
	await := func(name string, passed bool) {
		t.Helper()
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, ServerName: name}}}
		f.eventually(fmt.Sprintf("%s has the certificate of its backend: %t", name, passed), func() error {
			r := request(t, http.MethodPost, fmt.Sprintf("https://%s:%d/", loopback, f.https), "order")
			r.Host = name
			response, err := client.Do(r)
			if err == nil && response.TLS.PeerCertificates[0].Equal(own.Certificate()) != passed {
				_ = response.Body.Close()
				return fmt.Errorf("it has that of %s", response.TLS.PeerCertificates[0].Subject)
			}
			return status(response, err)
		})
	}
	rule := prefix("/", "own")
	rule.Passthrough = true
	publish("own", 2, rule)
	await("own.example.com", true)
	await("app.example.com", false)
	publish("older", 1, prefix("/", "web")) // a new Ingress must not take the connections of an existing site
	await("own.example.com", false)
}
