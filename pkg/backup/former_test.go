package backup

import (
	"os"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestSnapshotsOfAFormerServerOpenWithTheToken(t *testing.T) {
	t.Parallel()
	server := formatstest.Unpack(t, 3, formatstest.Server)
	p := server.Paths()
	if err := os.CopyFS(p.SQLite+".before-rejoin-20251124T120000Z", os.DirFS(p.SQLite)); err != nil {
		t.Fatal(err)
	}
	dirs, err := datastore.Dirs(p)
	if err != nil || len(dirs) != 2 {
		t.Fatalf("the data is in %q: %v", dirs, err)
	}
	for _, dir := range dirs {
		file, err := SaveFormerServer(t.Context(), SourceOf(server), dir)
		if err != nil {
			t.Fatal(err)
		}
		fresh := withToken(machine(t), server)
		s, clusterKeys, err := KeyringOf(fresh).decrypt(file)
		if err == nil {
			_, err = KeyringOf(fresh).authenticateDecrypted(s, clusterKeys)
		}
		if err != nil {
			t.Fatal(err)
		}
		var keys []string
		for kv, err := range s.Keys() {
			if err != nil {
				t.Fatal(err)
			}
			keys = append(keys, string(kv.Key))
		}
		if !s.Pinned || !slices.Contains(keys, "/registry/secrets/default/precious") {
			t.Errorf("%s is not pinned, or lacks the Secret among %d keys", file, len(keys))
		}
	}
}
