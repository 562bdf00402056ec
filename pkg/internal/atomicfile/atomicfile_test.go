package atomicfile

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWriteReplacesWholeFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "token")
	for _, content := range []string{"a longer first content", "short"} {
		if err := Write(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		if err != nil || string(got) != content {
			t.Fatalf("got %q, %v; want %q", got, err, content)
		}
	}
	if info, _ := os.Stat(path); info.Mode().Perm() != 0o600 {
		t.Fatalf("mode %o, want 600", info.Mode().Perm())
	}
}

func TestWriteSetsModeWhateverTheOldFileAndTheUmask(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "key")
	for _, mode := range []os.FileMode{0o666, 0o600} {
		if err := Write(path, nil, mode); err != nil {
			t.Fatal(err)
		}
		if info, _ := os.Stat(path); info.Mode() != mode {
			t.Errorf("mode %o, want %o", info.Mode(), mode)
		}
	}
}

func TestFailedWriteLeavesNoFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	target := filepath.Join(dir, "taken")
	if err := os.MkdirAll(filepath.Join(target, "child"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := Write(target, []byte("x"), 0o600); err == nil {
		t.Fatal("renaming a file over a full directory succeeded")
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 {
		t.Fatalf("left behind: %v, %v", left, err)
	}
}

func TestWriteIfChanged(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "f")
	for i, want := range []bool{true, false} {
		wrote, err := WriteIfChanged(path, []byte("x"), 0o644)
		if err != nil || wrote != want {
			t.Fatalf("call %d: wrote %v, %v; want %v", i, wrote, err, want)
		}
	}
	if wrote, err := WriteIfChanged(path, []byte("x"), 0o600); err != nil || !wrote {
		t.Fatalf("a changed mode was not written: %v %v", wrote, err)
	}
}
