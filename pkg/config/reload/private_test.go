package reload

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func writeWithMode(t *testing.T, path, text string, mode fs.FileMode) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
}

func checkMode(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode().Perm() != want {
		t.Errorf("%s has the mode %o, want %o", path, info.Mode().Perm(), want)
	}
}

func TestOthersLoseTheirRightsOnlyToFilesWithSecrets(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "config.yaml")
	files := []struct {
		suffix, text  string
		before, after fs.FileMode
	}{
		{"", "token: overridden", 0o644, 0o640},
		{".previous", "token: old", 0o666, 0o660},
		{".d/10-token.yaml", "token: hunter2", 0o604, 0o600},
		{".d/10-token.yaml~", "token: hunter2", 0o644, 0o640},
		{".d/50-kubeconfig.yaml", "kubeconfig: {group: admins}", 0o644, 0o644},
	}
	for _, f := range files {
		writeWithMode(t, file+f.suffix, f.text, f.before)
	}
	if err := protectSettings(file); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		checkMode(t, file+f.suffix, f.after)
	}
}

func TestNewSecretIsNeverWrittenForOthers(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "config.yaml")
	writeWithMode(t, file, "debug: true", 0o644)
	if err := ReplaceFile(file, []byte("token: hunter2")); err != nil {
		t.Fatal(err)
	}
	checkMode(t, file, 0o640)
}
