package join

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// joined joins a machine and returns its record, which the hub's cache has by then.
func (h *hub) joined(t *testing.T, cfg config.Config) registry.Machine {
	t.Helper()
	if _, err := enter(t, cfg); err != nil {
		t.Fatal(err)
	}
	m, err := registry.Get(t.Context(), h.docs, cfg.Node.Name)
	if err != nil {
		t.Fatal(err)
	}
	h.awaitMachine(t, m.Name, func(cached registry.Machine) bool {
		return cached.State == m.State && cached.Token == m.Token && cached.Assigned.ProviderID == m.Assigned.ProviderID
	})
	return m
}

func TestProviderIDIsAcceptedOnce(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	one, two := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent)), h.machine(t, "two", "192.0.2.12", h.token(t, token.Agent))
	one.Args.Kubelet, two.Node.ProviderID = []string{"provider-id=cloud://1"}, "cloud://1"
	h.joined(t, one)
	if err := h.server.machines.Check(t.Context(), "one", registry.Claims{ProviderID: "cloud://1"}); err != nil {
		t.Errorf("the kubelet cannot register: %v", err)
	}
	if _, err := enter(t, two); err == nil || !strings.Contains(err.Error(), "already registered by node one") {
		t.Errorf("a second machine with the ID: %v", err)
	}
	// Members keep running with a wrong ID, which is not recorded.
	for _, c := range []struct{ configured, want string }{{"", ""}, {"cloud://1", ""}, {"cloud://2", "cloud://2"}, {"cloud://3", "cloud://2"}, {"", "cloud://2"}} {
		two.Node.ProviderID = c.configured
		if got := h.joined(t, two).Assigned.ProviderID; got != c.want {
			t.Errorf("with %q configured, the record has %q, want %q", c.configured, got, c.want)
		}
	}
	if err := h.server.machines.Check(t.Context(), "two", registry.Claims{ProviderID: "cloud://3"}); err == nil {
		t.Error("a node can write another ID into its Node")
	}
}

func TestNewInstanceGetsANodeOfItsOwn(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.token(t, token.Agent))
	cfg.Node.ProviderID = "cloud://1"
	h.joined(t, cfg)
	if err := h.api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "one"}, Spec: corev1.NodeSpec{ProviderID: "cloud://1"}}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"cloud://1", "cloud://2"} { // reinstalled, then replaced
		cfg = h.machine(t, "one", "192.0.2.11", h.create(t, token.Record{Role: token.Agent, Node: "one"}))
		cfg.Node.ProviderID = id
		m := h.joined(t, cfg)
		_, err := h.api.CoreV1().Nodes().Get(t.Context(), "one", metav1.GetOptions{})
		if m.Assigned.ProviderID != id || apierrors.IsNotFound(err) != (id == "cloud://2") {
			t.Errorf("%s: the record has %q, and the old Node: %v", id, m.Assigned.ProviderID, err)
		}
	}
}

func TestMachineStaysEphemeralAfterARestore(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.create(t, token.Record{Role: token.Agent, Ephemeral: true}))
	cfg.Node.ProviderID = "cloud://1"
	h.joined(t, cfg)
	if err := registry.Remove(t.Context(), h.docs, "one"); err != nil { // the snapshot is older than the machine
		t.Fatal(err)
	}
	h.awaitMachine(t, "one", func(m registry.Machine) bool { return m.Name == "" })
	if m := h.joined(t, cfg); !m.Ephemeral() || m.Assigned.ProviderID != "cloud://1" {
		t.Errorf("the record is %+v", m)
	}
	// A machine with a record does not become ephemeral because its token file has changed.
	other := h.machine(t, "two", "192.0.2.12", h.token(t, token.Agent))
	h.joined(t, other)
	other.Token, other.Node.ProviderID = cfg.Token, "cloud://2"
	if m := h.joined(t, other); m.Ephemeral() || m.Assigned.ProviderID == "" {
		t.Errorf("the record is %+v", m)
	}
}

func TestOnlyARemovedMachineRestartsToJoinAgain(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	cfg := h.machine(t, "one", "192.0.2.11", h.create(t, token.Record{Role: token.Agent, Ephemeral: true}))
	for _, byOperator := range []bool{false, true} {
		m := h.joined(t, cfg)
		running, err := NewMember(cfg)
		if err != nil {
			t.Fatal(err)
		}
		running.joined = true
		evicted, err := registry.EvictSilent(t.Context(), h.docs, m, time.Now())
		if err == nil && byOperator {
			err = registry.Evict(t.Context(), h.docs, "one", time.Now())
		}
		if err != nil || !evicted {
			t.Fatal(evicted, err)
		}
		h.awaitMachine(t, "one", func(m registry.Machine) bool { return m.State == registry.Evicted })
		err = running.request(t.Context(), running.configured, true, func(ctx context.Context, c *Client) error {
			_, err := c.Cluster(ctx)
			return err
		})
		if err == nil || IsRemoved(err) == byOperator {
			t.Errorf("evicted by an operator: %t: %v", byOperator, err)
		}
	}
}

func TestDownloadsNeedATokenAndDoNotUseItUp(t *testing.T) {
	t.Parallel()
	h := newHub(t)
	ca, err := os.ReadFile(pki.CAFiles(h.cfg.Paths(), pki.ServerCA).Cert)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}}
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
	defer transport.CloseIdleConnections()
	once := h.create(t, token.Record{Role: token.Agent, Once: true})
	for _, c := range []struct {
		token, file string
		status      int
		want        string
	}{
		{"", "install.sh", http.StatusUnauthorized, "neither a token"},
		{once + "x", "kelp-" + runtime.GOARCH, http.StatusUnauthorized, "invalid"},
		{once, "install.sh", http.StatusOK, ""},
		{once, "kelp-" + runtime.GOARCH, http.StatusPartialContent, "\x7fELF"},
		{once, "kelp-s390x", http.StatusNotFound, "--install-url"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, h.URL+InstallPath+c.file, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Range", "bytes=0-3")
		if c.token != "" {
			req.Header.Set("Authorization", "Bearer "+c.token)
		}
		res, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if err != nil || res.StatusCode != c.status || !strings.Contains(string(body), c.want) {
			t.Errorf("%s: got %s %q, %v; want %d %q", c.file, res.Status, body, err, c.status, c.want)
		}
	}
	h.joined(t, h.machine(t, "one", "192.0.2.11", once))
}
