package external

import (
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apiserver/pkg/apis/apiserver"
)

func caOf(server *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
}

// startIssuers serves one issuer for each directory. URL in a document stands for the server.
func startIssuers(t *testing.T) *httptest.Server {
	const wellKnown = "/.well-known/openid-configuration"
	documents := map[string]string{
		"/good" + wellKnown:      `{"issuer": "URL/good", "jwks_uri": "URL/keys"}`,
		"/slash" + wellKnown:     `{"issuer": "URL/slash/", "jwks_uri": "URL/keys"}`,
		"/lost-keys" + wellKnown: `{"issuer": "URL/lost-keys", "jwks_uri": "URL/absent"}`,
		"/no-keys" + wellKnown:   `{"issuer": "URL/no-keys", "jwks_uri": "URL/empty"}`,
		"/no-uri" + wellKnown:    `{"issuer": "URL/no-uri"}`,
		"/portal" + wellKnown:    `<html>Log in</html>`,
		"/internal":              `{"issuer": "URL/public", "jwks_uri": "URL/keys"}`,
		"/keys":                  `{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}`,
		"/empty":                 `{"keys": []}`,
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		document, found := documents[r.URL.Path]
		if !found {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, strings.ReplaceAll(document, "URL", "https://"+r.Host))
	}))
	t.Cleanup(server.Close)
	return server
}

func TestIssuerMustServeItsDiscoveryAndKeys(t *testing.T) {
	t.Parallel()
	server := startIssuers(t)
	for path, want := range map[string]string{
		"/good":      "<nil>",
		"/slash/":    "<nil>",
		"/slash":     `names the issuer "` + server.URL + `/slash/"`,
		"/realm":     "get its discovery document: the response has the status 404",
		"/lost-keys": "get its keys from " + server.URL + "/absent: the response has the status 404",
		"/no-keys":   "publishes no keys",
		"/no-uri":    "lacks jwks_uri",
		"/portal":    "decode the response as JSON",
	} {
		service, err := Issuer(apiserver.Issuer{URL: server.URL + path, CertificateAuthority: caOf(server)}, "", nil)
		if got := lastingProblem(t, service, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestUntrustedIssuerIsNamedWithTheError(t *testing.T) {
	t.Parallel()
	server := startIssuers(t)
	service, err := Issuer(apiserver.Issuer{URL: server.URL + "/good"}, "", nil)
	got := lastingProblem(t, service, err)
	if !strings.Contains(got, "OpenID Connect issuer "+server.URL+"/good") || !strings.Contains(got, "x509: certificate signed by unknown authority") {
		t.Errorf("got %s", got)
	}
}

func TestDiscoveryURLReplacesThatOfTheIssuer(t *testing.T) {
	t.Parallel()
	server := startIssuers(t)
	issuer := apiserver.Issuer{URL: server.URL + "/public", DiscoveryURL: server.URL + "/internal", CertificateAuthority: caOf(server)}
	service, err := Issuer(issuer, "authentication.yaml", nil)
	if got := lastingProblem(t, service, err); got != "<nil>" {
		t.Errorf("got %s", got)
	}
}
