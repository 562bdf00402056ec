package proxy

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestAutomaticCertificateReplacesAnExpiredOne(t *testing.T) {
	t.Parallel()
	const host = "old.example.org"
	then := time.Now().AddDate(0, 0, -100)
	ca, err := pki.NewCA("old", then)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.IssueServing(then, 90*24*time.Hour, host)
	if err != nil {
		t.Fatal(err)
	}
	f := start(t)
	expired, automatic := certificateFor("expired", host), certificateFor("automatic", host)
	expired.Data = map[string][]byte{corev1.TLSCertKey: pair.Cert, corev1.TLSPrivateKeyKey: pair.Key}
	automatic.Labels[routing.Label] = routing.KindAutomaticCertificate
	f.documents.Update(expired)
	f.documents.Update(automatic)
	f.listener("old", routing.Listener{Hostname: host, Certificates: []string{"expired"}})
	f.eventually("the automatic certificate is used", func() error {
		c, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", loopback, f.https), &tls.Config{InsecureSkipVerify: true, ServerName: host})
		if err != nil {
			return err
		}
		defer c.Close()
		if got := c.ConnectionState().PeerCertificates[0].Subject.CommonName; got != "automatic" {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}
