package restic

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

func TestBackupOfNewSubvolumeSnapshotAddsNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	btrfstest.Mount(t, dir, 256<<20)
	shell(t, dir, `btrfs subvolume create data; mkdir -p data/a/b first second; echo text >data/a/b/file
		btrfs subvolume snapshot data first/data; btrfs subvolume snapshot data second/data`)
	r := Repository{Program: restictest.Program(restictest.Shipped(t)), URL: t.TempDir(), Password: password, Urgent: true}
	if err := create(r); err != nil {
		t.Fatal(err)
	}
	const listPacks = "find data -type f | sort"
	mustBackUp(t, r, dir+"/first/data")
	before := shell(t, r.URL, listPacks)
	mustBackUp(t, r, dir+"/second/data")
	if after := shell(t, r.URL, listPacks); before == "" || after != before {
		t.Errorf("the repository had the packs\n%s\nand after a backup of the same files\n%s", before, after)
	}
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
