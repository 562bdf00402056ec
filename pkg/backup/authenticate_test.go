package backup

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
)

func machine(t *testing.T) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "one", IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// newServer returns a machine with the keys and the token of a new cluster.
func newServer(t *testing.T) config.Config {
	t.Helper()
	cfg := machine(t)
	if err := errors.Join(pki.New(cfg).Ensure(t.Context()), token.Ensure(cfg)); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// open decrypts and authenticates a snapshot.
func open(cfg config.Config, file string) (bundle.Keys, error) {
	s, keys, err := KeyringOf(cfg).decrypt(file)
	if err != nil {
		return nil, err
	}
	return KeyringOf(cfg).authenticateDecrypted(s, keys)
}

func TestOnlyServersOfTheClusterCanWriteSnapshots(t *testing.T) {
	t.Parallel()
	server, stranger, fresh := newServer(t), newServer(t), machine(t)
	fresh.TokenFile = server.Paths().TokenFile
	client := kinetest.Start(t)()
	save := func(node string, seal snapshotfile.Seal, caHash string) *snapshotfile.Snapshot {
		t.Helper()
		file := filepath.Join(t.TempDir(), "s")
		f, err := os.Create(file)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := snapshotfile.Write(t.Context(), f, records.Source{Client: client}, snapshotfile.Options{Metadata: snapshotfile.Metadata{Node: node, CAHash: caHash}, Seal: seal, Compress: true}); err != nil {
			t.Fatal(err)
		}
		s, err := snapshotfile.Open(file, snapshotfile.Passphrases(seal.Passphrase))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	seal, caHash, err := newSeal(server.Paths())
	if err != nil {
		t.Fatal(err)
	}
	genuine := save("one", seal, caHash)
	if keys, err := open(server, genuine.File); err != nil || keys != nil {
		t.Errorf("a server: %d keys, %v", len(keys), err)
	}
	if keys, err := open(fresh, genuine.File); err != nil || len(keys.SealingKeys()) == 0 {
		t.Errorf("a new machine with the server token: %d keys, %v", len(keys), err)
	}
	if _, err := open(stranger, genuine.File); err == nil || !strings.Contains(err.Error(), "belongs to another cluster") {
		t.Errorf("another cluster's server: %v", err)
	}
	// An attacker with access to the bucket has the sealed keys and the MAC of a valid snapshot.
	theirs, _, err := newSeal(stranger.Paths())
	if err != nil {
		t.Fatal(err)
	}
	for name, mac := range map[string]func(string) ([]byte, error){
		"no MAC":                  func(string) ([]byte, error) { return nil, nil },
		"MAC of another snapshot": func(string) ([]byte, error) { return genuine.MAC, nil },
		"MAC with other keys":     theirs.MAC,
	} {
		forged := save("two", snapshotfile.Seal{Keys: genuine.Sealed, MAC: mac, Passphrase: seal.Passphrase}, caHash)
		for _, cfg := range []config.Config{server, fresh} {
			if _, err := open(cfg, forged.File); err == nil || !strings.Contains(err.Error(), "is not authentic") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestSnapshotFromBeforeDistrustNeedsOldToken(t *testing.T) {
	t.Parallel()
	server := newServer(t)
	then := filepath.Join(t.TempDir(), "token")
	text, err := os.ReadFile(server.Paths().TokenFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(then, text, 0o600); err != nil {
		t.Fatal(err)
	}
	seal, caHash, err := newSeal(server.Paths())
	if err != nil {
		t.Fatal(err)
	}
	s := writeAndOpen(t, snapshotfile.Options{Metadata: snapshotfile.Metadata{CAHash: caHash}, Seal: seal})
	for _, next := range []func(pki.SharedKeys) (pki.SharedKeys, error){
		func(a pki.SharedKeys) (pki.SharedKeys, error) { return a.Rotate(nil, time.Now().Add(-time.Hour)) },
		pki.SharedKeys.DistrustOld,
	} {
		if _, err := open(server, s.File); err != nil {
			t.Errorf("while the old CAs are trusted: %v", err)
		}
		have, err := pki.ReadSharedKeys(server.Paths())
		if err != nil {
			t.Fatal(err)
		}
		if have, err = next(have); err != nil {
			t.Fatal(err)
		}
		if err := pki.New(server).Adopt(t.Context(), have); err != nil {
			t.Fatal(err)
		}
	}
	if err := token.UpdateCAHash(server); err != nil {
		t.Fatal(err)
	}
	if _, err := open(server, s.File); err == nil || !strings.Contains(err.Error(), "pass the server token from the time of the snapshot") {
		t.Errorf("without a token: %v", err)
	}
	server.TokenFile = then
	if err := token.Check(server); err != nil {
		t.Errorf("token with the hash of an old CA: %v", err)
	}
	keys, err := open(server, s.File)
	if err != nil || len(keys.SealingKeys()) == 0 {
		t.Fatalf("with the token: %d keys, %v", len(keys), err)
	}
	own, err := os.ReadFile(pki.SealingFile(server.Paths()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := install(server.Paths(), keys); err != nil {
		t.Fatal(err)
	}
	if after, err := os.ReadFile(pki.SealingFile(server.Paths())); err != nil || string(after) != string(own) {
		t.Errorf("the server's own keys were replaced, %v", err)
	}
}
