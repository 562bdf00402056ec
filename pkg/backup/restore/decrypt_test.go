package restore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// The fixture was written once, and is never replaced. Its keys belong to no cluster.
func TestSnapshotOfFormat3OpensWithItsToken(t *testing.T) {
	t.Parallel()
	fresh := machine(t)
	fresh.TokenFile = "testdata/format3.token"
	s, keys, err := backup.KeyringOf(fresh).Decrypt("testdata/format3.snapshot.zst")
	if err == nil {
		keys, err = backup.KeyringOf(fresh).Authenticate(s, keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := keys.Install(fresh.Paths()); err != nil {
		t.Error(err)
	}
	files := map[string]string{}
	if err := s.EachFile(func(f snapshotfile.File) error {
		files[f.Name] = string(f.Content)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	o, err := survey(s)
	machines := o.members
	if err != nil || s.Format != 3 || len(machines) != 3 || len(s.Missing) != 1 || files["one/manifests/apps/web.yaml"] != "kind: Web" || s.Settings["snapshots.retain"][0] != "7" {
		t.Errorf("format %d with the machines %v and the files %v, without %q: %v", s.Format, machines, files, s.Missing, err)
	}
}

func TestSnapshotShowsNothingWithoutTheToken(t *testing.T) {
	t.Parallel()
	server, s := savedCluster(t, t.TempDir())
	content, err := os.ReadFile(s.File)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(content, []byte(s.CAHash)) {
		t.Fatal("the header is unreadable")
	}
	for _, text := range []string{"kind: Web", "web.yaml", "/kelp/machines", "10.50.0.0", "192.0.2.", "server two"} {
		if bytes.Contains(content, []byte(text)) {
			t.Errorf("the bucket shows %q", text)
		}
	}
	if _, err := open(machine(t), s.File); !errors.Is(err, backup.ErrNoToken) {
		t.Errorf("without a token: %v", err)
	}
	if err := os.WriteFile(server.Paths().TokenFile, []byte("the-secret-after-a-rotation"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := open(server, s.File); err != nil {
		t.Errorf("the server, after a rotation of the token: %v", err)
	}
	if _, err := open(withToken(machine(t), server), s.File); err == nil || !strings.Contains(err.Error(), "from the time of the snapshot") {
		t.Errorf("a new machine with the rotated token: %v", err)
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
	seal, caHash, err := backup.NewSeal(server.Paths())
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
