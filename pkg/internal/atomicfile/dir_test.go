package atomicfile

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestMkdirAllFindsEachNewDirectory(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	dir := base + "/server/tls/"
	if got, want := missingDirs(dir), []string{base + "/server/tls", base + "/server"}; !slices.Equal(got, want) {
		t.Errorf("the new directories are %v, want %v", got, want)
	}
	if err := MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if got := missingDirs(dir); len(got) > 0 {
		t.Errorf("%v were not created", got)
	}
	file := filepath.Join(dir, "key")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := MkdirAll(file, 0o700); err == nil {
		t.Error("a file counts as a directory")
	}
}
