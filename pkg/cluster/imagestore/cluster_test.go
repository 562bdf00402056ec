package imagestore

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
	"github.com/kelp-project/kelp/pkg/pki"
)

// byCommonName trusts any certificate. Package join verifies them.
type byCommonName struct{}

func (byCommonName) NodeFromCertificate(r *http.Request) string {
	if name, isNode := strings.CutPrefix(r.TLS.PeerCertificates[0].Subject.CommonName, "system:node:"); isNode {
		return name
	}
	return ""
}

func (byCommonName) IsServer(r *http.Request) bool {
	return r.TLS.PeerCertificates[0].Subject.CommonName == "system:kelp"
}

// testServer is a server with a real datastore, disk and TLS port.
type testServer struct {
	*Server
	status atomic.Int32 // of all responses, if it is set
	full   atomic.Bool  // whether the disk is
	stop   func()
}

func startServers(t *testing.T, count int) []*testServer {
	t.Helper()
	connect := kinetest.Start(t)
	var servers []*testServer
	var all []membership.Server
	for i := range count {
		s, mux := &testServer{}, http.NewServeMux()
		web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if status := int(s.status.Load()); status != 0 {
				http.Error(w, "stopped", status)
				return
			}
			mux.ServeHTTP(w, r)
		}))
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
		cfg.API.HTTPSPort = netip.MustParseAddrPort(web.Listener.Addr().String()).Port()
		cfg = must(cfg.Complete(config.Host{Name: fmt.Sprint("s", i), IPv4: netip.MustParseAddr("192.0.2.1")}))
		if i > 0 { // for the CAs
			must(0, os.MkdirAll(filepath.Dir(cfg.Paths().TLS), 0o700))
			must(0, os.Symlink(servers[0].cfg.Paths().TLS, cfg.Paths().TLS))
		}
		must(0, pki.New(cfg).Ensure(t.Context()))
		documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})
		s.Server = NewServer(cfg, documents, byCommonName{})
		s.blobs.measure = func(string) (disk.Space, error) {
			if s.full.Load() {
				return disk.Space{Total: 1e9, Free: 6e7}, nil
			}
			return largeDisk("")
		}
		s.Register(mux.Handle)
		serving := pki.FilesOf(cfg.Paths(), pki.APIServer)
		web.EnableHTTP2, web.TLS = true, &tls.Config{Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(serving.Cert, serving.Key))}, ClientAuth: tls.RequireAnyClientCert}
		must(0, servehttp2.Enable(web.Config))
		web.StartTLS()
		t.Cleanup(web.Close)
		servers, all = append(servers, s), append(all, membership.Server{Name: cfg.Node.Name, API: web.Listener.Addr().String(), Etcd: true})
	}

	for _, s := range servers {
		must(0, membership.Update(s.cfg.Paths(), func(c *membership.Cluster) error {
			c.Servers = append(membership.Without(all, s.cfg.Node.Name, nil), membership.Server{Name: "gone", API: "127.0.0.1:0"}) // left behind by a restore
			return nil
		}))
		s.start(t)
	}
	return servers
}

func (s *testServer) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s.status.Store(0)
	s.stop = func() {
		s.status.Store(http.StatusServiceUnavailable)
		cancel()
		running.Wait()
	}
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(s.stop)
}

func (s *testServer) admin() Admin { return Admin{s.cfg, s.client, s.blobs.directory} }

func (s *testServer) tryImport(t *testing.T, archive []byte) (Imported, error) {
	return s.admin().Import(t.Context(), s.documents, bytes.NewReader(archive), ImportOptions{})
}

func (s *testServer) mustImport(t *testing.T, name string, layers ...string) Imported {
	t.Helper()
	result, err := s.tryImport(t, simple(name, layers...))
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// awaitLayers waits until the files of a server are these layers, and manifests and configurations
// of this many images.
func (s *testServer) awaitLayers(t *testing.T, images int, layers ...string) {
	t.Helper()
	eventually(t, func() error {
		var found []string
		_ = filepath.WalkDir(s.blobs.dir, func(path string, d fs.DirEntry, err error) error { // files come and go
			if err == nil && !d.IsDir() && d.Name() != recordFile {
				found = append(found, path)
			}
			return nil
		})
		lacks := slices.ContainsFunc(layers, func(layer string) bool {
			content, _ := os.ReadFile(blobFile(s.blobs.dir, digest.FromString(layer)))
			return string(content) != layer
		})
		if lacks || len(found) != 2*images+len(layers) {
			return fmt.Errorf("%s has the files %q, want the layers %q", s.cfg.Node.Name, found, layers)
		}
		return nil
	})
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error { return try() }); err != nil {
		t.Fatal(err)
	}
}
