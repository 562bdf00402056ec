package join

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// hub is a server with the join API, real certificates and tokens, and a fake Kubernetes API.
type hub struct {
	*httptest.Server
	cfg    config.Config
	api    *fake.Clientset
	docs   *state.Store
	tokens *token.Store
	server *Server

	mu        sync.Mutex
	responses bytes.Buffer // all of them
	requests  int          // below /v1-kelp/
	addServer error        // returned when another server joins

	generation atomic.Value // fencing.Generation
	responds   atomic.Bool  // whether machines respond at their registered addresses
	notices    atomic.Int32 // of newer data
}

func testConfig(t *testing.T, name, address string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: name, IPv4: netip.MustParseAddr(address)})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// documentsOf returns the cluster state of a server on a datastore.
func documentsOf(cfg config.Config, connect func() *clientv3.Client) *state.Store {
	return state.New(state.Options{
		Connect: func() (*clientv3.Client, error) { return connect(), nil }, Paths: cfg.Paths(), Server: cfg.Node.Name,
	})
}

func newHub(t *testing.T) *hub {
	t.Helper()
	h := &hub{cfg: testConfig(t, "hub", "192.0.2.1")}
	h.cfg.API.TLSSANs = []string{"api.example.test"}
	engine := pki.New(h.cfg)
	if err := engine.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := token.Ensure(h.cfg); err != nil {
		t.Fatal(err)
	}
	port := int32(6443)
	h.api = fake.NewClientset(
		&discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "kubernetes"},
			Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{"192.0.2.1"}}}, Ports: []discoveryv1.EndpointPort{{Port: &port}},
		},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "hub"}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Address: "192.0.2.1"}}}},
	)
	h.docs = documentsOf(h.cfg, kinetest.Start(t))
	h.tokens = token.NewStore(h.cfg, h.docs)
	if err := h.tokens.Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	machines := registry.NewController(h.cfg, h.docs)
	s := NewServer(Options{
		Config: h.cfg, PKI: engine, Documents: h.docs, Registry: machines,
		AddServer:  func(context.Context) error { return h.addServer },
		Responds:   func(context.Context, registry.Machine, netip.Addr) bool { return h.responds.Load() },
		Generation: func() (fencing.Generation, error) { return h.generation.Load().(fencing.Generation), nil },
		Superseded: func(context.Context, fencing.Known) error { h.notices.Add(1); return nil },
	})
	h.generation.Store(fencing.Generation{Stage: fencing.Shared})
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	running.Go(func() {
		if err := machines.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
	if _, err := machines.Machines.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.client.Set(h.api)
	h.server = s
	mux := http.NewServeMux()
	s.Register(mux.Handle)
	mux.HandleFunc("/ping", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(fencing.Header, h.generation.Load().(fencing.Generation).Encode())
	})
	mux.HandleFunc("/cacerts", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, pki.CAFiles(h.cfg.Paths(), pki.ServerCA).Cert)
	})
	files := pki.FilesOf(h.cfg.Paths(), pki.APIServer)
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		t.Fatal(err)
	}
	h.Server = httptest.NewUnstartedServer(h.record(mux))
	h.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert}
	h.StartTLS()
	t.Cleanup(h.Close)
	return h
}

func (h *hub) record(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		recorder := httptest.NewRecorder()
		next.ServeHTTP(recorder, r)
		h.mu.Lock()
		defer h.mu.Unlock()
		if strings.HasPrefix(r.URL.Path, "/v1-kelp/") {
			h.requests++
		}
		h.responses.Write(recorder.Body.Bytes())
		maps.Copy(w.Header(), recorder.Header())
		w.WriteHeader(recorder.Code)
		_, _ = io.Copy(w, recorder.Body) // a client that has disconnected retries
	})
}

// token returns a default token.
func (h *hub) token(t *testing.T, role token.Role) string {
	t.Helper()
	path := h.cfg.Paths().TokenFile
	if role == token.Agent {
		path = h.cfg.Paths().AgentTokenFile
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// create creates a token and returns its text.
func (h *hub) create(t *testing.T, r token.Record) string {
	t.Helper()
	created, err := h.tokens.Create(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return created.Text()
}

// machine returns the configuration of a machine that joins the hub.
func (h *hub) machine(t *testing.T, name, address, tok string) config.Config {
	t.Helper()
	cfg := testConfig(t, name, address)
	cfg.Server, cfg.Token = h.URL, tok
	return cfg
}

// awaitMachine waits until the hub's record of a machine is as wanted. It is the zero Machine if
// there is none.
func (h *hub) awaitMachine(t *testing.T, name string, wanted func(registry.Machine) bool) {
	t.Helper()
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if m, _ := h.server.machines.ByName(name); !wanted(m) {
			return fmt.Errorf("the record is %+v", m)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}
