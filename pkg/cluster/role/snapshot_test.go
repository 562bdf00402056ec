package role

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestDatastoreIsDeletedOnlyWhileItsSnapshotsExist(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t, "server/removed", "server/snapshots/daily.snapshot", "server/db/etcd/member/snap/db",
		"server/db/sqlite.before-rejoin-1/state.db", "server/db/etcd.before-rejoin-2/joined", "server/db/sqlite.before-etcd-3/state.db")
	p := inTempDir(cfg)
	var saved []string
	var failure error
	former := Former{SnapshotDir: p.Snapshots, Save: func(_ context.Context, dir string) (string, error) {
		if failure != nil {
			return "", failure
		}
		saved = append(saved, filepath.Base(dir))
		file := filepath.Join(p.Snapshots, filepath.Base(dir))
		return file, os.WriteFile(file, nil, 0o600)
	}}
	for range 2 { // the cluster has rejected the first attempt
		if _, err := saveSnapshots(t.Context(), p, former.Save); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"etcd", "sqlite.before-rejoin-1"}; !slices.Equal(saved, want) {
		t.Errorf("saved %q, want %q", saved, want)
	}

	if err := os.Remove(filepath.Join(p.Snapshots, "etcd")); err != nil {
		t.Fatal(err)
	}
	before := filesIn(t, cfg.DataDir)
	failure = errors.New("no space left on device")
	if err := retireServer(t.Context(), cfg, p, former); err == nil || !strings.Contains(err.Error(), failure.Error()) {
		t.Errorf("without a snapshot: %v", err)
	}
	if diff := cmp.Diff(before, filesIn(t, cfg.DataDir)); diff != "" {
		t.Errorf("files (-before +after):\n%s", diff)
	}

	failure = nil
	if err := retireServer(t.Context(), cfg, p, former); err != nil {
		t.Fatal(err)
	}
	if left, snapshots := filesIn(t, filepath.Dir(p.Etcd)), filesIn(t, p.Snapshots); len(left) > 0 || len(snapshots) != 3 {
		t.Errorf("the agent has the data %q and the snapshots %q", left, snapshots)
	}
}

// A new path in the directory of the server must be deleted, or be added to those that stay.
func TestEachPathOfAServerIsDeletedOrKeptOnPurpose(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t)
	p := inTempDir(cfg)
	stay := []string{p.Snapshots, p.Manifests, p.ImageStore, p.TLS}
	var paths []string
	for _, field := range reflect.ValueOf(p).Fields() {
		if path := field.String(); contains(filepath.Dir(p.TLS), path) && path != p.SQLite && path != p.Etcd {
			paths = append(paths, path)
		}
	}
	for _, path := range paths {
		if atomicfile.Exists(path) {
			continue
		}
		if err := os.MkdirAll(path, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := removeServerData(cfg, p, p.Snapshots); err != nil {
		t.Fatal(err)
	}
	for _, path := range append(paths, stay...) {
		if exists := atomicfile.Exists(path); exists != slices.Contains(stay, path) {
			t.Errorf("%s exists on the agent: %t", path, exists)
		}
	}
}

func TestKeysStayIfDataMayNeedThem(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t, "server/db/etcd/member/snap/db") // its log and its certificate are lost
	if err := os.Remove(pki.FilesOf(cfg.Paths(), pki.APIServer).Cert); err != nil {
		t.Fatal(err)
	}
	if err := RemoveKeys(cfg); err != nil || !hasKeys(cfg.Paths()) {
		t.Errorf("the machine has keys: %t, %v", hasKeys(cfg.Paths()), err)
	}
}
