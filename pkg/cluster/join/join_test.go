package join

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
)

// enter makes a machine join as an agent, or restart if it has joined before.
func enter(t *testing.T, cfg config.Config) (Cluster, error) {
	t.Helper()
	m, err := NewMember(cfg)
	if err != nil {
		return Cluster{}, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	cluster, err := m.FetchCluster(ctx)
	if err != nil {
		return cluster, err
	}
	return cluster, m.EnsureCertificates(ctx, cfg, "https://127.0.0.1:6444")
}

func TestJoinSendsNoPrivateKey(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	for role, name := range map[token.Role]string{token.Agent: "one", token.Server: "two"} {
		cfg := h.machine(t, name, map[string]string{"one": "192.0.2.11", "two": "192.0.2.12"}[name], h.token(t, role))
		cluster, err := enter(t, cfg)
		if err != nil {
			t.Fatal(err)
		}
		if len(cluster.Servers) != 1 || cluster.Servers[0].API != "192.0.2.1:6443" || len(cluster.Settings) == 0 {
			t.Errorf("got servers %v and %d settings", cluster.Servers, len(cluster.Settings))
		}
		files := pki.FilesOf(cfg.Paths(), pki.Kubelet)
		pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil || pair.Leaf.Subject.CommonName != "system:node:"+name {
			t.Errorf("got %v, %v", pair.Leaf, err)
		}
		requests := h.requests
		if _, err := enter(t, cfg); err != nil || h.requests != requests+1 {
			t.Errorf("joining again: %v after %d requests, want one", err, h.requests-requests)
		}
	}
	if strings.Contains(h.responses.String(), "PRIVATE KEY") {
		t.Error("a response contains a private key")
	}
}

func TestInvalidJoinRequestsAreRejected(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	valid := h.token(t, token.Agent)
	if _, err := enter(t, h.machine(t, "one", "192.0.2.11", valid)); err != nil {
		t.Fatal(err)
	}
	if err := h.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}}); err != nil {
		t.Fatal(err)
	}
	old := h.create(t, token.Record{Role: token.Agent, Expires: time.Now().Add(-time.Minute)})
	before := len(h.api.Actions())
	for name, c := range map[string]struct{ name, address, token, want string }{
		"wrong secret":     {"two", "192.0.2.12", valid + "x", "the token is invalid"},
		"agent as server":  {"two", "192.0.2.12", strings.Replace(valid, ".agent.", ".server.", 1), "the token is invalid"},
		"expired":          {"two", "192.0.2.12", old, "the token has expired: run kelp token create on a server"},
		"taken name":       {"one", "192.0.2.12", valid, "already registered by another machine"},
		"the server's":     {"hub", "192.0.2.12", valid, "a name of the API server on hub"},
		"the API's name":   {"kubernetes", "192.0.2.12", valid, "a name of the API server on hub"},
		"a tlsSAN":         {"api.example.test", "192.0.2.12", valid, "a name of the API server on hub"},
		"server's address": {"two", "192.0.2.1", valid, "already registered by node hub"},
		"service address":  {"two", "10.43.0.1", valid, "in the cluster's range"},
		"pod address":      {"two", "10.42.3.4", valid, "in the cluster's range"},
		"bad name":         {"Two!", "192.0.2.12", valid, "node name"},
	} {
		_, err := enter(t, h.machine(t, c.name, c.address, c.token))
		var rejected *RejectedError
		if !errors.As(err, &rejected) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
	for _, a := range h.api.Actions()[before:] {
		if verb := a.GetVerb(); verb != "get" && verb != "list" {
			t.Errorf("a rejected request caused %s %s", verb, a.GetResource().Resource)
		}
	}
}

func TestCertificateIsValidOnlyForItsNode(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	files := pki.FilesOf(cfg.Paths(), pki.Kubelet)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(pki.CAFiles(cfg.Paths(), pki.ServerCA).Cert)
	if err != nil {
		t.Fatal(err)
	}
	trust, err := pki.ClientTLS(ca, pair)
	if err != nil {
		t.Fatal(err)
	}
	c := NewClient(strings.TrimPrefix(h.URL, "https://"), trust, token.Token{})
	defer c.Close()
	requests, err := pki.Requests(pki.NodeTable(cfg))
	if err != nil {
		t.Fatal(err)
	}
	for name, status := range map[string]int{"one": 0, "two": http.StatusForbidden, "hub": http.StatusForbidden} {
		_, err := c.Node(t.Context(), NodeRequest{Name: name, IPs: []netip.Addr{netip.MustParseAddr("192.0.2.11")}, Requests: requests})
		var rejected *RejectedError
		errors.As(err, &rejected)
		if got := rejected; status == 0 && err != nil || status != 0 && (got == nil || got.Status != status) {
			t.Errorf("certificates for %s: %v, want status %d", name, err, status)
		}
	}
}

func TestTokenIsNotSentToOtherClusters(t *testing.T) {
	t.Parallel()
	h, other := newHub(t), newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	cfg.Server = other.URL
	if _, err := enter(t, cfg); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("another cluster's server: %v", err)
	}
	if other.requests != 0 {
		t.Error("another cluster's server got a request")
	}
	if left, err := os.ReadDir(cfg.DataDir); err != nil || len(left) != 0 {
		t.Errorf("the machine stored %v, %v", left, err)
	}
}

func TestOneTimeTokenIsValidOnce(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	once := h.create(t, token.Record{Role: token.Agent, Once: true})
	if _, err := enter(t, h.machine(t, "one", "192.0.2.11", once)); err != nil {
		t.Fatal(err)
	}
	_, err := enter(t, h.machine(t, "two", "192.0.2.12", once))
	if err == nil || !strings.Contains(err.Error(), "has been used") {
		t.Errorf("the second use: %v", err)
	}
}

func TestJoiningMachineGetsAllServers(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	if err := membership.Update(h.cfg.Paths(), func(c *membership.Cluster) error {
		c.Servers = []membership.Server{{Name: "other", API: "192.0.2.2:6443"}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	cluster, err := enter(t, h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent)))
	if got := strings.Join(membership.APIs(cluster.Servers), " "); err != nil || got != "192.0.2.2:6443 192.0.2.1:6443" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestWaitForRequestReturnsBeforeServerIsReady(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, "hub", "192.0.2.1")
	s := NewServer(Options{Config: cfg, Registry: registry.NewController(cfg, nil)})
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	response := httptest.NewRecorder()
	s.handler(s.getCluster).ServeHTTP(response, httptest.NewRequestWithContext(gone, http.MethodGet, clusterPath, nil))
	if response.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d without an API server, want %d", response.Code, http.StatusServiceUnavailable)
	}
	s.WaitForRequest(t.Context())
}

func TestJoinedMachineStartsWithoutServers(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	want, err := enter(t, cfg)
	if err != nil {
		t.Fatal(err)
	}
	h.Close()
	cfg.Token = ""
	got, err := enter(t, cfg)
	if err != nil || got.Servers[0] != want.Servers[0] {
		t.Errorf("without a server: %v, %v", got, err)
	}
}

func TestNodeTokenReplacesMachineOfItsName(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	if _, err := enter(t, h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))); err != nil {
		t.Fatal(err)
	}
	if err := h.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}}); err != nil {
		t.Fatal(err)
	}
	nodeToken := h.create(t, token.Record{Role: token.Agent, Node: "one"})
	_, err := enter(t, h.machine(t, "two", "192.0.2.12", nodeToken))
	var rejected *RejectedError
	if !errors.As(err, &rejected) || !strings.Contains(err.Error(), "only valid for node one") {
		t.Errorf("another name: %v", err)
	}
	if _, err := enter(t, h.machine(t, "one", "192.0.2.13", nodeToken)); err != nil {
		t.Errorf("its own name, on another machine: %v", err)
	}
}
