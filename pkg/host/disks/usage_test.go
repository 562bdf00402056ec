package disks

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFilesBesideTheVolumesDoNotCountAsVolumes(t *testing.T) {
	t.Parallel()
	storage := t.TempDir()
	for _, dir := range []string{"pvc-1_shop_db/tables", "downloads/films", "backups"} {
		if err := os.MkdirAll(filepath.Join(storage, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	dirs := []Dir{{Path: storage, Kind: Volumes}, {Path: filepath.Join(storage, "backups"), Kind: Snapshots}}
	shares, err := countDirs(t.Context(), withEntries(dirs, storage), nil)
	want := map[Kind]int64{Volumes: 3, Snapshots: 1}
	if err != nil || len(shares) != len(want) {
		t.Fatalf("the shares are %v: %v", shares, err)
	}
	for _, s := range shares {
		if s.Inodes != want[s.Kind] {
			t.Errorf("%s have %d inodes, want %d", s.Kind, s.Inodes, want[s.Kind])
		}
	}
}
