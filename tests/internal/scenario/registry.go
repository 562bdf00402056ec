package scenario

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// RegistryPassword is the password of the user ali in StartRegistry.
const RegistryPassword = "open sesame"

const dockerRegistryConfig = `version: 0.1
log: {accesslog: {disabled: true}}
storage: {filesystem: {rootdirectory: %[1]s/data}}
http: {addr: "%[2]s:0"}
auth:
  token: {realm: "http://%[3]s/token", service: registry, issuer: tokens, rootcertbundle: %[1]s/tokens.crt}
`

// StartRegistry runs Debian's docker-registry with the image of the test application until the end
// of the test. It accepts only tokens. The registry and its token service share the address of a
// reverse proxy, because go-containerregistry rejects token services at other private addresses.
func StartRegistry(t *testing.T, repository string) (address string) {
	t.Helper()
	dir := t.TempDir()
	front := http.NewServeMux()
	front.Handle("GET /token", tokenService(t, filepath.Join(dir, "tokens.crt")))
	address = strings.TrimPrefix(ServeInLab(t, front), "http://")
	config := filepath.Join(dir, "config.yaml")
	output, err := os.Create(filepath.Join(dir, "log"))
	if err == nil {
		defer output.Close()
		err = os.WriteFile(config, fmt.Appendf(nil, dockerRegistryConfig, dir, hosts.Gateway, address), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	registry := exec.CommandContext(t.Context(), "nsenter", "--net=/run/netns/"+Env.Lab.Name, "docker-registry", "serve", config)
	registry.Stdout, registry.Stderr = output, output
	if err := registry.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Wait() }) // the end of the test has killed it
	hosts.Eventually(t, Soon, "docker-registry listens", func(context.Context) error {
		text, err := os.ReadFile(output.Name())
		found := regexp.MustCompile(`listening on ([0-9.:]+)"`).FindSubmatch(text)
		if found == nil {
			return fmt.Errorf("its log is %q, %v", text, err)
		}
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: string(found[1])})
		proxy.Transport = &http.Transport{DialContext: Env.Lab.Dial}
		front.Handle("/v2/", proxy)
		return nil
	})
	tag, err := name.NewTag(address+"/"+repository, name.Insecure)
	if err != nil {
		t.Fatalf("parse image name: %v", err)
	}
	transport := &http.Transport{DialContext: Env.Lab.Dial}
	auth := &authn.Basic{Username: "ali", Password: RegistryPassword}
	if err := remote.Write(tag, Env.Image, remote.WithTransport(transport), remote.WithAuth(auth), remote.WithContext(t.Context())); err != nil {
		t.Fatalf("push image: %v", err)
	}
	return address
}

// RegistriesYAML returns a registries.yaml with a mirror of docker.io at this address.
func RegistriesYAML(t *testing.T, address, password string) string {
	t.Helper()
	if _, _, err := net.SplitHostPort(address); err != nil {
		t.Fatalf("parse registry address: %v", err)
	}
	return fmt.Sprintf(`mirrors:
  docker.io:
    endpoint: ["http://%[1]s"]
configs:
  "%[1]s":
    auth: {username: ali, password: %[2]s}
`, address, password)
}
