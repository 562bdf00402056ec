package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDataDirectoryIsLocked(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "kelp")
	if pid, err := Holder(dir); pid != 0 || err != nil {
		t.Errorf("a missing directory is locked by %d, %v", pid, err)
	}
	lock, err := Acquire(dir)
	if err != nil {
		t.Fatal(err)
	}
	if pid, err := Holder(dir); pid != os.Getpid() || err != nil {
		t.Errorf("locked by %d, %v; want this process, %d", pid, err, os.Getpid())
	}
	if _, err := Acquire(dir); err == nil || !strings.Contains(err.Error(), "kelp is running on data directory "+dir) {
		t.Errorf("got %v", err)
	}
	lock.Release()
	again, err := Acquire(dir)
	if err != nil {
		t.Fatalf("after it was released: %v", err)
	}
	again.Release()
}
