package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/backup"
)

func TestDirectoryMeansItsNewestSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := Fetch(t.Context(), Owner{}, backup.Keyring{}, dir); err == nil {
		t.Error("an empty directory has a snapshot")
	}
	const newest = "kelp-one-20270102t000000z.snapshot"
	for _, name := range []string{newest, "setup-one-20270101t000000z.snapshot"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := Fetch(t.Context(), Owner{}, backup.Keyring{}, dir)
	if err != nil || got != filepath.Join(dir, newest) {
		t.Errorf("got %s, %v", got, err)
	}
}
