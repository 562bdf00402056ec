package rotation

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// limit bounds how long the tests wait for another goroutine.
const limit = 30 * time.Second

func testConfig(t *testing.T, name string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: name, IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// newServer returns a server with the shared keys of another one, or new keys if that is nil.
func newServer(t *testing.T, name string, of *config.Config) config.Config {
	t.Helper()
	cfg := testConfig(t, name)
	if of != nil {
		private, _ := pki.ServiceAccountFiles(of.Paths())
		files := []string{private, pki.SealingFile(of.Paths())}
		for _, name := range pki.CANames {
			f := pki.CAFiles(of.Paths(), name)
			files = append(files, f.Cert, f.Key)
		}
		if err := os.MkdirAll(cfg.Paths().TLS, 0o700); err != nil {
			t.Fatal(err)
		}
		for _, path := range files {
			text, err := os.ReadFile(path)
			if err == nil {
				err = os.WriteFile(filepath.Join(cfg.Paths().TLS, filepath.Base(path)), text, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := pki.New(cfg).Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// documents returns the cluster state as a server accesses it.
func documents(cfg config.Config, connect func() *clientv3.Client) *state.Store {
	return state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }, Paths: cfg.Paths(), Server: cfg.Node.Name})
}

// follow runs a server's Follower until the test ends or stop is called.
func follow(t *testing.T, cfg config.Config, connect func() *clientv3.Client) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil { // a restarted server follows again
			run, restart := context.WithCancel(ctx)
			f := &Follower{Paths: cfg.Paths(), Server: cfg.Node.Name, Documents: documents(cfg, connect), Adopt: pki.New(cfg).Adopt, Restart: restart}
			if err := f.Run(run); err != nil {
				t.Error(err)
			}
			restart()
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func rotate(t *testing.T, cfg config.Config, connect func() *clientv3.Client) {
	t.Helper()
	// CA names contain the time of creation, in seconds, and must differ.
	if _, err := Rotate(t.Context(), cfg.Paths(), documents(cfg, connect), nil, time.Now().Add(-time.Minute)); err != nil {
		t.Fatal(err)
	}
}

func hasGeneration(t *testing.T, cfg config.Config, want int) pki.SharedKeys {
	t.Helper()
	var have pki.SharedKeys
	if err := poll.Until(t.Context(), limit, func(context.Context) (err error) {
		if have, err = pki.ReadSharedKeys(cfg.Paths()); err == nil && have.Generation != want {
			err = errors.New("another generation")
		}
		return err
	}); err != nil {
		t.Fatalf("generation %d, wanted %d: %v", have.Generation, want, err)
	}
	return have
}

func untilAdopted(t *testing.T, documents *state.Store, generation int, servers ...string) {
	t.Helper()
	var s Status
	if err := poll.Until(t.Context(), limit, func(ctx context.Context) (err error) {
		if s, err = StatusOf(ctx, documents, servers); err == nil && (s.Generation != generation || len(s.Servers.Behind()) > 0) {
			err = errors.New("not yet")
		}
		return err
	}); err != nil {
		t.Fatalf("%+v, wanted generation %d: %v", s, generation, err)
	}
}

func TestAllServersAdoptNewCAs(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	a := newServer(t, "a", nil)
	b, c := newServer(t, "b", &a), newServer(t, "c", &a)
	for _, cfg := range []config.Config{a, b} {
		follow(t, cfg, connect)
	}
	rotate(t, a, connect)
	first, second := hasGeneration(t, a, 1), hasGeneration(t, b, 1)
	for _, name := range pki.CANames {
		if !bytes.Equal(first.Pairs[name].Cert, second.Pairs[name].Cert) || !bytes.Equal(first.Pairs[name].Key, second.Pairs[name].Key) {
			t.Errorf("the servers have different CAs %s", name)
		}
	}
	untilAdopted(t, documents(a, connect), 1, "a", "b")
	s, err := StatusOf(t.Context(), documents(a, connect), []string{"a", "c"})
	if behind := s.Servers.Behind(); err != nil || !slices.Equal(behind, []string{"c"}) {
		t.Errorf("behind are %s, %v", behind, err)
	}
	// A server that is behind cannot rotate.
	if _, err := Rotate(t.Context(), c.Paths(), documents(c, connect), nil, time.Now()); err == nil || !strings.Contains(err.Error(), "this server has CA generation 0, the cluster has 1") {
		t.Errorf("a server that is behind: %v", err)
	}
	follow(t, c, connect)
	untilAdopted(t, documents(a, connect), 1, "a", "b", "c")
	hasGeneration(t, c, 1)
}

func TestServersKeepCAsAfterRestoreOfOlderSnapshot(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	a := newServer(t, "a", nil)
	b := newServer(t, "b", &a)
	stop := follow(t, a, connect)
	rotate(t, a, connect)
	have := hasGeneration(t, a, 1)
	untilAdopted(t, documents(a, connect), 1, "a")
	stop()
	if err := state.Delete(t.Context(), documents(a, connect), document); err != nil { // as the restore does
		t.Fatal(err)
	}
	follow(t, a, connect)
	follow(t, b, connect)
	if got := hasGeneration(t, b, 1); !bytes.Equal(got.Pairs[pki.ServerCA].Cert, have.Pairs[pki.ServerCA].Cert) {
		t.Error("the other server has different CAs")
	}
	hasGeneration(t, a, 1)
}

func TestOnlyServersCanReadNewCAs(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	a, foreign := newServer(t, "a", nil), newServer(t, "foreign", nil)
	rotate(t, a, connect)
	stored, err := state.Get[generation](t.Context(), documents(a, connect), document)
	if err != nil {
		t.Fatal(err)
	}
	next, err := stored.open(a.Paths())
	if err != nil || next.Generation != 1 {
		t.Fatal(next.Generation, err)
	}
	if bytes.Contains(stored.Sealed, []byte("PRIVATE KEY")) {
		t.Error("the document contains a key in plain text")
	}
	f := &Follower{Paths: foreign.Paths(), Documents: documents(foreign, connect), Adopt: pki.New(foreign).Adopt}
	if err := f.apply(t.Context(), stored); err == nil || !strings.Contains(err.Error(), "decrypt") {
		t.Errorf("server of another cluster: %v", err)
	}
	stored.Number = 7
	if _, err := stored.open(a.Paths()); err == nil {
		t.Error("a generation can be decrypted as another one")
	}
	hasGeneration(t, foreign, 0)
}

func TestRotateWithInvalidCAsChangesNothing(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	a := newServer(t, "a", nil)
	have, err := pki.ReadSharedKeys(a.Paths())
	if err != nil {
		t.Fatal(err)
	}
	given := map[string]pki.Pair{pki.ServerCA: have.Pairs[pki.ServerCA], pki.EtcdCA: {}}
	_, err = Rotate(t.Context(), a.Paths(), documents(a, connect), given, time.Now())
	for _, want := range []string{"new CA server-ca: has the same key as the current CA", "new CA etcd-ca: contains no certificate"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, wanted %s", err, want)
		}
	}
	if stored, err := state.Get[generation](t.Context(), documents(a, connect), document); err != nil || stored.Number != 0 {
		t.Errorf("the cluster has generation %d, %v", stored.Number, err)
	}
}

func TestDistrustedKeysDecryptNothing(t *testing.T) {
	t.Parallel()
	connect := kinetest.Start(t)
	a := newServer(t, "a", nil)
	b := newServer(t, "b", &a)
	thief := newServer(t, "thief", &a)
	secret, err := documents(a, connect).Seal("other", "field", []byte("secret"))
	if err != nil {
		t.Fatal(err)
	}
	if err := state.Update(t.Context(), documents(a, connect), "other", func(sealed *[]byte) error { *sealed = secret; return nil }); err != nil {
		t.Fatal(err)
	}
	follow(t, a, connect)
	follow(t, b, connect)
	if _, err := Distrust(t.Context(), a.Paths(), documents(a, connect)); !errors.Is(err, pki.ErrNoOldCA) {
		t.Errorf("before a rotation: %v", err)
	}
	rotate(t, a, connect)
	untilAdopted(t, documents(a, connect), 1, "a", "b")
	if behind, err := Behind(t.Context(), documents(a, connect), []string{"a", "b", "agent", "late"}); err != nil || !slices.Equal(behind, []string{"agent", "late"}) {
		t.Errorf("behind are %s, %v", behind, err)
	}
	if err := RecordRenewal(t.Context(), b.Paths(), documents(b, connect), "agent"); err != nil {
		t.Fatal(err)
	}
	if behind, err := Behind(t.Context(), documents(a, connect), []string{"a", "b", "agent", "late"}); err != nil || !slices.Equal(behind, []string{"late"}) {
		t.Errorf("behind are %s, %v", behind, err)
	}
	if _, err := Distrust(t.Context(), a.Paths(), documents(a, connect)); err != nil {
		t.Fatal(err)
	}
	untilAdopted(t, documents(a, connect), 2, "a", "b")
	if have := hasGeneration(t, b, 2); bytes.Count(have.Pairs[pki.EtcdCA].Cert, []byte("BEGIN")) != 1 {
		t.Error("the second server trusts old CAs")
	}
	if restarting, err := state.Get[restartLock](t.Context(), documents(a, connect), restartDocument); err != nil || restarting.Server != "" {
		t.Errorf("%s still has the restart lock, %v", restarting.Server, err)
	}
	for _, name := range []string{"other", document} {
		var sealed []byte
		if name == document {
			stored, err := state.Get[generation](t.Context(), documents(a, connect), name)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := stored.open(thief.Paths()); err == nil {
				t.Error("the stolen key opens the new CAs")
			}
			continue
		}
		if sealed, err = state.Get[[]byte](t.Context(), documents(a, connect), name); err != nil {
			t.Fatal(err)
		}
		if plain, err := documents(b, connect).Open(name, "field", sealed); err != nil || string(plain) != "secret" {
			t.Errorf("a server reads %q, %v", plain, err)
		}
		if _, err := documents(thief, connect).Open(name, "field", sealed); err == nil {
			t.Error("the stolen key opens a document")
		}
	}
}
