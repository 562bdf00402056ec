package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	dockerconfig "github.com/containerd/containerd/v2/core/remotes/docker/config"
	"github.com/opencontainers/go-digest"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// challenger is a registry with a token service. Like ghcr.io, it rejects a password that is sent to
// the registry itself. Each user can read the repositories below its name.
type challenger struct {
	host string

	mu      sync.Mutex
	users   []string // of the requests for tokens
	epoch   int      // of valid tokens
	failing bool     // the token service is down
}

func newChallenger(t *testing.T) *challenger {
	t.Helper()
	c := &challenger{}
	srv := httptest.NewServer(c)
	t.Cleanup(srv.Close)
	c.host = strings.TrimPrefix(srv.URL, "http://")
	return c
}

func (c *challenger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	user, password, basic := r.BasicAuth()
	owner, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v2/"), "/")
	switch {
	case r.Method == http.MethodPost:
		http.NotFound(w, r)
	case r.URL.Path == "/token" && c.failing:
		w.WriteHeader(http.StatusInternalServerError)
	case r.URL.Path == "/token":
		c.users = append(c.users, user)
		if password != user+"-password" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, `{"token": "%s-%d"}`, user, c.epoch)
	case basic:
		w.WriteHeader(http.StatusForbidden)
	case r.Header.Get("Authorization") != fmt.Sprintf("Bearer %s-%d", owner, c.epoch):
		w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="test"`)
		w.WriteHeader(http.StatusUnauthorized)
	default:
		w.Header().Set("Content-Type", manifestType)
		w.Header().Set("Docker-Content-Digest", digest.FromString(manifestText).String())
		fmt.Fprint(w, manifestText)
	}
}

func (c *challenger) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func loadRegistries(t *testing.T, text string) *registryHosts {
	t.Helper()
	dir := t.TempDir()
	h := newRegistryHosts(filepath.Join(dir, "registries.yaml"), filepath.Join(dir, "hosts"))
	t.Cleanup(h.proxy.close)
	write(t, h.file, text)
	if err := h.load(); err != nil {
		t.Fatal(err)
	}
	return h
}

// resolve looks up an image as containerd does, for a pod with the login of this user, or of none.
func resolve(t *testing.T, h *registryHosts, image, user string) error {
	t.Helper()
	registry, _, _ := strings.Cut(image, "/")
	options := dockerconfig.HostOptions{HostDir: dockerconfig.HostDirFromRoot(h.dir), Credentials: func(host string) (string, string, error) {
		if user == "" || host != registry {
			return "", "", nil
		}
		return user, user + "-password", nil
	}}
	_, _, err := docker.NewResolver(docker.ResolverOptions{Hosts: dockerconfig.ConfigureHosts(t.Context(), options)}).Resolve(t.Context(), image)
	return err
}

const nodeLogin = "{auth: {username: node, password: node-password}}"

func TestCredentialsGoThroughTheChallenge(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"host":               `configs: {"HOST": LOGIN}`,
		"URL":                `configs: {"https://HOST/v1/": LOGIN}`,
		"wildcard":           `configs: {"*": LOGIN}`,
		"own endpoint":       `{mirrors: {"HOST": {endpoint: ["http://HOST"]}}, configs: {"HOST": LOGIN}}`,
		"own endpoint twice": `{mirrors: {"HOST": {endpoint: ["HOST", "http://HOST"]}}, configs: {"http://HOST": LOGIN}}`,
	} {
		c := newChallenger(t)
		h := loadRegistries(t, strings.NewReplacer("HOST", c.host, "LOGIN", nodeLogin).Replace(text))
		if err := resolve(t, h, c.host+"/node/app:1", ""); err != nil {
			t.Errorf("%s, with the login of the node: %v", name, err)
		}
		if err := resolve(t, h, c.host+"/team/app:1", "team"); err != nil {
			t.Errorf("%s, with the login of a pod: %v", name, err)
		}
		if err := resolve(t, h, c.host+"/team/app:1", ""); err == nil || !strings.Contains(err.Error(), "401") {
			t.Errorf("%s, without the login of the pod: %v", name, err)
		}
	}
}

func TestMirrorGetsOnlyItsOwnCredentials(t *testing.T) {
	t.Parallel()
	mirror, origin := newChallenger(t), newChallenger(t)
	h := loadRegistries(t, fmt.Sprintf(`{mirrors: {%q: {endpoint: [%q]}}, configs: {%[2]q: %s, %[1]q: {auth: {username: team, password: team-password}}}}`, origin.host, mirror.host, nodeLogin))
	for _, image := range []string{"/node/app:1", "/team/app:1"} {
		if err := resolve(t, h, origin.host+image, ""); err != nil {
			t.Errorf("%s: %v", image, err)
		}
	}
	for c, want := range map[*challenger]string{mirror: "node", origin: "team"} {
		c.change(func() {
			if got := slices.Compact(c.users); !slices.Equal(got, []string{want}) {
				t.Errorf("the token service of %s got the logins %v", want, got)
			}
		})
	}
}

func TestLoginSurvivesExpiredTokensAndOutages(t *testing.T) {
	t.Parallel()
	c := newChallenger(t)
	h := loadRegistries(t, fmt.Sprintf("configs: {%q: %s}", c.host, nodeLogin))
	for i, step := range []struct {
		change func()
		works  bool
	}{{func() {}, true}, {func() { c.epoch++ }, true}, {func() { c.epoch++; c.failing = true }, false}, {func() { c.failing = false }, true}} {
		c.change(step.change)
		if err := resolve(t, h, c.host+"/node/app:1", ""); (err == nil) != step.works {
			t.Errorf("step %d: %v", i, err)
		}
	}
}

func TestLastValidCredentialsWorkAfterRestart(t *testing.T) {
	t.Parallel()
	c := newChallenger(t)
	before := loadRegistries(t, fmt.Sprintf("configs: {%q: %s}", c.host, nodeLogin))
	before.proxy.close()
	write(t, before.file, "typo: true\n")
	h := newRegistryHosts(before.file, before.dir)
	t.Cleanup(h.proxy.close)
	if h.load() == nil {
		t.Fatal("the invalid file is accepted")
	}
	if err := errors.Join(h.loadLastValid(), resolve(t, h, c.host+"/node/app:1", "")); err != nil {
		t.Error(err)
	}
}

func TestPodLearnsWhyTheProxyFailed(t *testing.T) {
	t.Parallel()
	untrusted, origin := httptest.NewUnstartedServer(http.NotFoundHandler()), newChallenger(t)
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0)
	untrusted.StartTLS()
	defer untrusted.Close()
	h := loadRegistries(t, fmt.Sprintf("{mirrors: {%q: {endpoint: [%q]}}, configs: {%[2]q: %s}}", origin.host, untrusted.URL, nodeLogin))
	if err := resolve(t, h, origin.host+"/node/app:1", ""); err == nil || !strings.Contains(err.Error(), "x509") {
		t.Errorf("got %v, want an error about the certificate", err)
	}
}

func TestEveryNameOfDockerHubSetsItsLogin(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"docker.io", "registry-1.docker.io", "index.docker.io", "https://index.docker.io/v1/"} {
		h := loadRegistries(t, fmt.Sprintf("configs: {%q: %s}", key, nodeLogin))
		e := h.proxy.endpoints[strings.TrimPrefix(hostsOf(t, h.dir, "docker.io")[0].Path, "/")]
		if e == nil {
			t.Fatalf("%s: pulls from docker.io are anonymous", key)
		}
		if root, _ := e.root("docker.io"); e.user != "node" || root.String() != "https://registry-1.docker.io/v2" {
			t.Errorf("%s: user %q at %s", key, e.user, root)
		}
	}
}

// The expected values are those of normalizeEndpointAddress in k3s.
func TestDefaultSchemeOfEndpoints(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"localhost:5000": "http", "127.0.0.1:5000/v2": "http", "[::1]:5000": "http",
		"localhost": "https", "localhost:443": "https", "https://localhost:5000": "https", "mirror.example:5000": "https",
	} {
		if u, err := parseEndpoint(endpoint); err != nil || u.Scheme != want {
			t.Errorf("%s: %v, %v, want %s", endpoint, u, err, want)
		}
	}
}

// offline is an image service whose pulls fail.
type offline struct {
	cri.UnimplementedImageServiceServer
	pulls []*cri.PullImageRequest
}

func (o *offline) PullImage(_ context.Context, r *cri.PullImageRequest) (*cri.PullImageResponse, error) {
	o.pulls = append(o.pulls, r)
	return nil, errors.New("no network")
}

func (o *offline) ImageStatus(_ context.Context, r *cri.ImageStatusRequest) (*cri.ImageStatusResponse, error) {
	return &cri.ImageStatusResponse{Image: &cri.Image{Id: "sha256:1", Pinned: strings.Contains(r.Image.Image, "imported")}}, nil
}

func (*offline) UpdateImage(context.Context, string) error { return nil }

func TestPullRules(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		image, credentialsFor string // "" if no registry is asked
		works                 bool
	}{
		{"nginx", "https://registry-1.docker.io", false},
		{"git.example:5000/team/app:1", "https://git.example:5000", false},
		{"git.example/imported:1", "https://git.example", true},
		{"kelp.local/imported:1", "", true},
	} {
		service, got := &offline{}, ""
		_, err := puller{service, withImported(t)}.PullImage(t.Context(), &cri.PullImageRequest{Image: &cri.ImageSpec{Image: c.image}, Auth: &cri.AuthConfig{Username: "me"}})
		if len(service.pulls) > 0 {
			got = service.pulls[0].Auth.ServerAddress
		}
		if (err == nil) != c.works || got != c.credentialsFor {
			t.Errorf("%s: %v, with credentials for %q", c.image, err, got)
		}
	}
}
