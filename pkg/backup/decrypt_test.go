package backup

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

// The fixture was written once, and is never replaced. Its keys belong to no cluster.
func TestSnapshotOfFormat3OpensWithItsToken(t *testing.T) {
	t.Parallel()
	fresh := machine(t)
	fresh.TokenFile = "testdata/format3.token"
	s, keys, err := KeyringOf(fresh).decrypt("testdata/format3.snapshot.zst")
	if err == nil {
		keys, err = KeyringOf(fresh).authenticateDecrypted(s, keys)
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
	if _, err := writeDescription(s, s.File, noon, Entry{}); err != nil {
		t.Fatal(err)
	}
	description, err := publicDescription(s.File)
	if err != nil || !bytes.Contains(content, []byte(s.CAHash)) || !bytes.Contains(description, []byte(s.Cluster)) {
		t.Fatalf("the header or the description is unreadable: %v", err)
	}
	for _, text := range []string{"kind: Web", "web.yaml", "/kelp/machines", "10.50.0.0", "192.0.2.", "server two"} {
		if bytes.Contains(content, []byte(text)) || bytes.Contains(description, []byte(text)) {
			t.Errorf("the bucket shows %q", text)
		}
	}
	if _, err := open(machine(t), s.File); !errors.Is(err, errNoToken) {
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
