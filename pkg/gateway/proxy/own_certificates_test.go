package proxy

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestHostGetsTheSecretOfTheOldestIngressThatNamesIt(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.documents.Update(certificateFor("photos", "*.flat.test"))
	f.documents.Update(certificateFor("notes", "*.flat.test"))
	f.documents.Update(certificateFor("tenant", "*.flat.test", "notes.flat.test"))
	f.listener("flat", routing.Listener{Hostname: "*.flat.test", Certificates: []string{"photos", "notes", "tenant"}})
	ingress := func(namespace string, created int64, hosts ...string) {
		f.documents.Update(document(routing.KindRoute, "route-"+namespace, routing.Route{
			Kind: "Ingress", Namespace: namespace, Name: "web", Created: time.Unix(created, 0),
			Certificates: []routing.RouteCertificate{{Name: namespace, Hosts: hosts}},
		}))
	}
	expect := func(host, want string) {
		t.Helper()
		f.eventually(host+" has the certificate of "+want, func() error {
			c, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", loopback, f.https), &tls.Config{InsecureSkipVerify: true, ServerName: host})
			if err != nil {
				return err
			}
			defer c.Close()
			if got := c.ConnectionState().PeerCertificates[0].Subject.CommonName; got != want {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
	ingress("photos", 1, "photos.flat.test")
	ingress("notes", 2, "notes.flat.test")
	ingress("without-secret", 3, "wiki.flat.test")
	ingress("tenant", 4, "notes.flat.test", "wiki.flat.test", "own.flat.test")
	expect("own.flat.test", "tenant")
	expect("photos.flat.test", "photos")
	expect("NOTES.flat.test", "notes")
	expect("wiki.flat.test", "photos")

	ingress("notes", 2, "moved.flat.test")
	expect("moved.flat.test", "notes")
	expect("notes.flat.test", "tenant")
}
