package restic

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/tests/need"
)

func TestOnlyVersionsThatKnowFeatureGetIt(t *testing.T) {
	t.Parallel()
	for version, want := range map[string]bool{"0.16.4": false, "0.17.0": true, "0.19.1": true, "0.20.0": false, "1.18.0": false} {
		p, err := parseVersion("restic", "restic "+version)
		if err != nil || (p.features() != "") != want {
			t.Errorf("restic %s gets the features %q, %v", version, p.features(), err)
		}
	}
}

func TestBackupOfNewSubvolumeSnapshotAddsNothing(t *testing.T) {
	t.Parallel()
	older := unpacked(t, "0.14")
	newer := unpacked(t, "0.18")
	dir := t.TempDir()
	btrfstest.Mount(t, dir, 256<<20)
	shell(t, dir, `btrfs subvolume create data; mkdir -p data/a/b first second; echo text >data/a/b/file
		btrfs subvolume snapshot data first/data; btrfs subvolume snapshot data second/data
		ln data/a/b/file data/link; echo text >data/copy`)
	r := Repository{Program: newer, URL: t.TempDir(), Password: "secret", Urgent: true}
	if err := r.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	const listPacks = "find data -type f | sort"
	mustBackUp(t, r, dir+"/first/data")
	before := shell(t, r.URL, listPacks)
	mustBackUp(t, r, dir+"/second/data")
	if after := shell(t, r.URL, listPacks); before == "" || after != before {
		t.Errorf("the repository had the packs\n%s\nand after a backup of the same files\n%s", before, after)
	}

	// Hard links depend on the device number, and the nodes of a cluster can have different versions.
	for _, c := range []struct{ writer, reader Program }{{newer, older}, {newer, newer}, {older, newer}} {
		r.Program = c.writer
		id := mustBackUp(t, r, dir+"/data")
		r.Program = c.reader
		target := t.TempDir()
		if err := r.Restore(t.Context(), id, target, RestoreOptions{Verify: true}); err != nil {
			t.Fatal(err)
		}
		if got := shell(t, target, "stat --printf=%h, data/a/b/file data/link data/copy"); got != "2,2,1," {
			t.Errorf("restic %s restores a backup of %s with the link counts %s", c.reader.Version, c.writer.Version, got)
		}
	}
}

// unpacked returns a version of restic that scripts/restic has unpacked.
func unpacked(t *testing.T, version string) Program {
	t.Helper()
	path, err := filepath.Abs("../../../.build/restic/" + version)
	if err != nil {
		t.Fatal(err)
	}
	need.Programs(t, path)
	dir := t.TempDir()
	if err := os.Symlink(path, dir+"/restic"); err != nil {
		t.Fatal(err)
	}
	p, err := Find(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func mustBackUp(t *testing.T, r Repository, dir string) (id string) {
	t.Helper()
	snapshot, err := r.Backup(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	return snapshot.ID
}

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	out, err := child.Output(t.Context(), "sh", "-ec", `cd "$1"; `+script, "sh", dir)
	if err != nil {
		t.Fatal(err)
	}
	return out
}
