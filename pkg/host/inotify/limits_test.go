package inotify

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyLowLimitsAreRaised(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	low, high := filepath.Join(dir, "max_user_instances"), filepath.Join(dir, "max_user_watches")
	if err := errors.Join(os.WriteFile(low, []byte("128\n"), 0o600), os.WriteFile(high, []byte("999999\n"), 0o600), Raise(dir)); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{low: "512", high: "999999\n"} {
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", path, got, err, want)
		}
	}
}
