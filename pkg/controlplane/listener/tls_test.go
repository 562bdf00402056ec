package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// seen returns the common name of the certificate that the server presents for a server name.
func seen(t *testing.T, f fixture, serverName string) string {
	t.Helper()
	conn, err := tls.Dial("tcp", f.Addr().String(), &tls.Config{InsecureSkipVerify: true, ServerName: serverName})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
}

func TestUnknownServerNamesGetDefaultCertificate(t *testing.T) {
	t.Parallel()
	cert, key := pair(t, "loopback")
	own, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	f := start(t, latest.Of(API{
		Handler: http.NotFoundHandler(), Context: context.Background(),
		Certificate: func(name string) *tls.Certificate {
			if name == LoopbackName {
				return &own
			}
			return nil
		},
	}))
	for name, want := range map[string]string{
		"": "first", "localhost": "first", "evil.example": "first", "kubernetes": "first", LoopbackName: "loopback",
	} {
		if got := seen(t, f, name); got != want {
			t.Errorf("for %q the certificate is %s, want %s", name, got, want)
		}
	}
}

func TestRenewedCertificateIsServed(t *testing.T) {
	t.Parallel()
	f := start(t, latest.New[API]())
	if got := seen(t, f, "localhost"); got != "first" {
		t.Fatalf("certificate %s", got)
	}
	f.write("second")
	if got := seen(t, f, "localhost"); got != "second" {
		t.Errorf("after the renewal the certificate is %s", got)
	}
}

func TestTLSSettingsOfAPIServerApply(t *testing.T) {
	t.Parallel()
	f := start(t, latest.Of(API{Handler: http.NotFoundHandler(), Context: context.Background(), MinVersion: tls.VersionTLS13}))
	_, err := tls.Dial("tcp", f.Addr().String(), &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12})
	if err == nil {
		t.Error("TLS 1.2 was accepted")
	}
	if got := seen(t, f, "localhost"); got != "first" {
		t.Errorf("certificate %s", got)
	}
	old := start(t, latest.New[API]())
	if _, err := tls.Dial("tcp", old.Addr().String(), &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS11}); err == nil {
		t.Error("TLS 1.1 was accepted")
	}
}

func TestSlowClientsAreDisconnected(t *testing.T) {
	t.Parallel()
	f := start(t, serving(func(http.ResponseWriter, *http.Request) {}), func(f *Server) { f.headerTimeout = 200 * time.Millisecond })
	silent, err := net.Dial("tcp", f.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	// The timeout also limits the handshake, which can take longer on a busy machine.
	var slow net.Conn
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		c, err := tls.Dial("tcp", f.Addr().String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
		if err != nil {
			return err
		}
		if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\nX-Slow: "); err != nil {
			return errors.Join(err, c.Close())
		}
		slow = c
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for name, conn := range map[string]net.Conn{"silent handshake": silent, "slow header": slow} {
		if err := conn.SetReadDeadline(time.Now().Add(idleTimeout / 2)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: still connected: %v", name, err)
		}
		_ = conn.Close()
	}
}
