package scenario

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// SecretsOfGatewayApp creates a certificate in /root/shop.crt, and the user alice with the password
// secret.
const SecretsOfGatewayApp = `cd /root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=shop -addext subjectAltName=DNS:shop.example.com -keyout shop.key -out shop.crt 2>/dev/null
kelp kubectl -n gateway create secret tls shop --cert=shop.crt --key=shop.key
kelp kubectl -n gateway create secret generic users --from-literal=auth="alice:$(openssl passwd -apr1 secret)"
`

// Visitor is an HTTP client on another machine. For all host names, it connects to the same host.
type Visitor struct{ http.Client }

// NewVisitor returns a client for the websites on a host. It verifies the certificate of
// shop.example.com.
func NewVisitor(t *testing.T, s *Server) *Visitor {
	t.Helper()
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM([]byte(s.MustShell(t, "cat /root/shop.crt"))) {
		t.Fatal("/root/shop.crt is not a certificate")
	}
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			return Env.Lab.Dial(ctx, network, net.JoinHostPort(s.Address, port))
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
	return &Visitor{http.Client{
		Transport: transport, Timeout: time.Minute,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Fetch sends a request, and reads the response.
func (v *Visitor) Fetch(ctx context.Context, url string) (*http.Response, error) {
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
