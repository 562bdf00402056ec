package rule

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// clientCertificate verifies the certificate that the TLS handshake has only requested. So the rules of
// a host can have different CAs, and a changed CA applies to open connections.
func clientCertificate(c *routing.ClientCertificate) (step, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(c.CAs)) {
		return nil, errors.New("the CAs of clients are not PEM certificates")
	}
	subject, err := routing.CompileExpression(c.Subject, false)
	return func(x *exchange) bool {
		var chain []*x509.Certificate
		if state := x.r.TLS; state != nil {
			if chain = state.PeerCertificates; len(chain) == 0 && state.ServerName != "" && table.NameOf(state.ServerName) != table.NameOf(x.host) {
				return x.reject(http.StatusMisdirectedRequest, routing.Misdirected) // browsers then open a connection for this name
			}
		}
		result := verifyClient(chain, roots)
		if result != "SUCCESS" && !c.AnyCA && (len(chain) > 0 || !c.Optional) {
			if c.ErrorPage != "" {
				return x.redirect(http.StatusFound, c.ErrorPage)
			}
			return x.reject(http.StatusBadRequest, routing.CertificateDenied)
		}
		describeClient(x.r.Header, chain, result, c.Pass)
		return subject.MatchString(x.r.Header.Get("Ssl-Client-Subject-Dn")) || x.reject(http.StatusForbidden, routing.CertificateDenied)
	}, err
}

// verifyClient returns the result in the words of nginx.
func verifyClient(chain []*x509.Certificate, roots *x509.CertPool) string {
	if len(chain) == 0 {
		return "NONE"
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return "FAILED:certificate verify failed"
	}
	return "SUCCESS"
}

// describeClient sets the headers of ingress-nginx, and removes those that the client has sent.
func describeClient(h http.Header, chain []*x509.Certificate, result string, pass bool) {
	for _, name := range []string{"Verify", "Subject-Dn", "Issuer-Dn", "Cert"} {
		removeHeader(h, "Ssl-Client-"+name)
	}
	h.Set("Ssl-Client-Verify", result)
	if len(chain) == 0 {
		return
	}
	h.Set("Ssl-Client-Subject-Dn", chain[0].Subject.String())
	h.Set("Ssl-Client-Issuer-Dn", chain[0].Issuer.String())
	if pass {
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain[0].Raw})
		h.Set("Ssl-Client-Cert", strings.ReplaceAll(url.QueryEscape(string(text)), "+", "%20"))
	}
}
