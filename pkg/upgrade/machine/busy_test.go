package machine

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestVersionIsReadWhenTheWriterHasClosedTheFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "kelp")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o700)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString("#!/bin/sh\necho other\n"); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { _ = f.Close() })
	if _, err := versionOf(t.Context(), path, "it"); err == nil || err.Error() != "it is not kelp" {
		t.Errorf("got %v, want the result of a program that has run", err)
	}
}
