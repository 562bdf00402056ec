package backup

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
	s, keys, err := KeyringOf(cfg).Decrypt(file)
	if err != nil {
		return nil, err
	}
	return KeyringOf(cfg).Authenticate(s, keys)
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
	seal, caHash, err := NewSeal(server.Paths())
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
	theirs, _, err := NewSeal(stranger.Paths())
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
