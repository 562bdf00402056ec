package scenario

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	jose "gopkg.in/go-jose/go-jose.v2"
	"gopkg.in/go-jose/go-jose.v2/jwt"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// tokenAccess is an element of the claim "access" in the token specification of the registry.
type tokenAccess struct {
	Type    string   `json:"type"`
	Name    string   `json:"name"`
	Actions []string `json:"actions"`
}

// tokenService issues tokens, and writes the certificate for them to a file. Like Docker Hub, it
// gives anonymous clients a token without access.
func tokenService(t *testing.T, certFile string) http.HandlerFunc {
	t.Helper()
	signer := tokenSigner(t, certFile)
	return func(w http.ResponseWriter, r *http.Request) {
		user, password, hasLogin := r.BasicAuth()
		if hasLogin && (user != "ali" || password != RegistryPassword) {
			http.Error(w, "wrong password", http.StatusUnauthorized)
			return
		}
		var granted struct {
			Access []tokenAccess `json:"access"`
		}
		for _, scope := range r.URL.Query()["scope"] {
			if parts := strings.Split(scope, ":"); hasLogin && len(parts) == 3 {
				granted.Access = append(granted.Access, tokenAccess{parts[0], parts[1], strings.Split(parts[2], ",")})
			}
		}
		// Version 2.8 of the registry wants the audience as a string.
		audience := map[string]any{"aud": r.URL.Query().Get("service")}
		claims := jwt.Claims{Issuer: "tokens", Subject: user, ID: rand.Text(), Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}
		token, err := jwt.Signed(signer).Claims(claims).Claims(audience).Claims(granted).CompactSerialize()
		if err != nil {
			t.Error(err)
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"token": token}) // fails if the client has gone
	}
}

func tokenSigner(t *testing.T, certFile string) jose.Signer {
	t.Helper()
	chain, keyText, err := certutil.GenerateSelfSignedCertKey("tokens", nil, nil)
	if err == nil {
		err = os.WriteFile(certFile, chain, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	key, err := keyutil.ParsePrivateKeyPEM(keyText)
	if err != nil {
		t.Fatal(err)
	}
	leaf, _ := pem.Decode(chain)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key},
		new(jose.SignerOptions).WithType("JWT").WithHeader("x5c", []string{base64.StdEncoding.EncodeToString(leaf.Bytes)}))
	if err != nil {
		t.Fatal(err)
	}
	return signer
}
