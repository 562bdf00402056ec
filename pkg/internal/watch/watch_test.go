package watch

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// A process may write to another file in the same directory all the time.
func TestFilesAreReadInABusyDirectory(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	var writing sync.WaitGroup
	defer writing.Wait()
	reads := 0
	if err := Files(ctx, func() []string { return []string{filepath.Join(dir, "config.yaml")} }, nil, func() {
		switch reads++; reads {
		case 1:
			writing.Go(func() {
				for ; ctx.Err() == nil; <-time.After(settleTime / 10) {
					if err := os.WriteFile(filepath.Join(dir, "log"), nil, 0o600); err != nil {
						t.Error(err)
					}
				}
			})
		case 3:
			cancel()
		}
	}); err != nil {
		t.Fatal(err)
	}
	if reads < 3 {
		t.Errorf("read %d times while another file changed, want 3", reads)
	}
}

// The file is written right after a read, when its directory is not watched yet.
func TestFileInAnUnwatchedDirectoryIsReadAgain(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	file, later, found := filepath.Join(t.TempDir(), "config.yaml"), filepath.Join(t.TempDir(), "config.yaml"), false
	if err := Files(ctx, func() []string { return []string{file} }, nil, func() {
		if _, err := os.Stat(file); err == nil {
			found = true
			cancel()
			return
		}
		file = later
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Error(err)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if !found {
		t.Error("the file was not read after it was written")
	}
}
