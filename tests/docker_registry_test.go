//go:build e2e

package tests

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	jose "gopkg.in/go-jose/go-jose.v2"
	"gopkg.in/go-jose/go-jose.v2/jwt"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"

	"github.com/kelp-project/kelp/tests/hosts"
)

const dockerRegistryConfig = `version: 0.1
log: {accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: %[1]s/data}}
http: {addr: "%[2]s:0"}
auth:
  token: {realm: "http://%[3]s/token", service: registry, issuer: tokens, rootcertbundle: %[1]s/tokens.crt}
`

// startRegistry runs Debian's docker-registry with the image of the test application until the end of
// the test. It accepts only tokens. The registry and its token service share the address of a reverse
// proxy, because go-containerregistry rejects token services at other private addresses.
func startRegistry(t *testing.T, repository string) (address string) {
	t.Helper()
	dir := t.TempDir()
	front := http.NewServeMux()
	front.Handle("GET /token", tokenService(t, filepath.Join(dir, "tokens.crt")))
	address = strings.TrimPrefix(serveInLab(t, front), "http://")
	config := filepath.Join(dir, "config.yaml")
	output, err := os.Create(filepath.Join(dir, "log"))
	if err == nil {
		defer output.Close()
		err = os.WriteFile(config, fmt.Appendf(nil, dockerRegistryConfig, dir, hosts.Gateway, address), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	registry := exec.CommandContext(t.Context(), "nsenter", "--net=/run/netns/"+env.lab.Name, "docker-registry", "serve", config)
	registry.Stdout, registry.Stderr = output, output
	if err := registry.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Wait() }) // the end of the test has killed it
	hosts.Eventually(t, soon, "docker-registry listens", func(context.Context) error {
		text, err := os.ReadFile(output.Name())
		found := regexp.MustCompile(`listening on ([0-9.:]+)"`).FindSubmatch(text)
		if found == nil {
			return fmt.Errorf("its log is %q, %v", text, err)
		}
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: string(found[1])})
		proxy.Transport = &http.Transport{DialContext: env.lab.Dial}
		front.Handle("/v2/", proxy)
		return nil
	})
	tag, err := name.NewTag(address+"/"+repository, name.Insecure)
	if err != nil {
		t.Fatalf("parse image name: %v", err)
	}
	transport := &http.Transport{DialContext: env.lab.Dial}
	auth := &authn.Basic{Username: "ali", Password: registryPassword}
	if err := remote.Write(tag, env.image, remote.WithTransport(transport), remote.WithAuth(auth), remote.WithContext(t.Context())); err != nil {
		t.Fatalf("push image: %v", err)
	}
	return address
}

// tokenAccess is an element of the claim "access" in the token specification of the registry.
type tokenAccess struct {
	Type    string   `json:"type"`
	Name    string   `json:"name"`
	Actions []string `json:"actions"`
}

// tokenService issues tokens, and writes the certificate for them to a file. Like Docker Hub, it gives
// anonymous clients a token without access.
func tokenService(t *testing.T, certFile string) http.HandlerFunc {
	t.Helper()
	signer := tokenSigner(t, certFile)
	return func(w http.ResponseWriter, r *http.Request) {
		user, password, hasLogin := r.BasicAuth()
		if hasLogin && (user != "ali" || password != registryPassword) {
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
