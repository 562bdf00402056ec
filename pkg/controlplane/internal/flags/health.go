package flags

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"

	"k8s.io/apiserver/pkg/server/options"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/healthcheck"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// Health requests the health endpoint of a component. The zero value is ready.
type Health struct{ connection peer.Kept }

// Check returns the report of the component with these arguments, or an error unless its status is 200.
// The CA is that of its serving certificate.
func (h *Health) Check(ctx context.Context, set *arguments.Set, path, caFile string) (report string, err error) {
	connect := func() (peer.Client, error) { return healthClient(set, caFile) }
	err = h.connection.Use(connect, func(c peer.Client) (err error) {
		report, err = healthcheck.Report(ctx, c.HTTP, c.URL+path)
		return err
	})
	return report, err
}

func healthClient(set *arguments.Set, caFile string) (peer.Client, error) {
	pem, err := os.ReadFile(caFile)
	if err != nil {
		return peer.Client{}, fmt.Errorf("read CA: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "localhost", MinVersion: tls.VersionTLS12}}
	host, _ := set.Get("bind-address")
	port, _ := set.Get("secure-port")
	return peer.Client{URL: "https://" + net.JoinHostPort(host, port), HTTP: &http.Client{Transport: transport}}, nil
}

// CloseListener closes the listener of a component that failed before serving. The component's
// context must have ended, or upstream panics.
func CloseListener(s *options.SecureServingOptions) {
	if s.Listener != nil {
		_ = s.Listener.Close() // upstream may have closed it already
	}
}
