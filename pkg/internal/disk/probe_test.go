package disk

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestChecksNeedNoProgramsOfTheHost(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	dir := t.TempDir()
	for _, check := range []func(context.Context, string, time.Duration) error{CheckAccess, CheckSync} {
		if err := check(t.Context(), dir, time.Hour); err != nil {
			t.Error(err)
		}
	}
	if err := AcceptsWrites(t.Context(), dir); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the checks have left %v, %v", left, err)
	}
	if err := CheckWrite(t.Context(), dir, time.Hour); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, CheckFile)
	if info, err := os.Stat(file); err != nil || info.Size() != 4096 || info.Mode() != 0o600 {
		t.Errorf("the write has left %v, %v", info, err)
	}
	// Some file systems, such as an older tmpfs, cannot bypass their cache.
	direct, openErr := os.OpenFile(file, os.O_RDONLY|syscall.O_DIRECT, 0)
	if openErr == nil {
		defer direct.Close()
	}
	if err := CheckRead(t.Context(), dir, time.Hour); (err == nil) != (openErr == nil) {
		t.Errorf("the read returns %v, but opening the file %v", err, openErr)
	}
}

func TestChecksReturnTheTextOfTheKernel(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing: a")
	for operation, check := range map[string]func(context.Context, string, time.Duration) error{
		"write to":  CheckWrite,
		"read from": CheckRead,
		"sync":      CheckSync,
	} {
		want := operation + " " + dir + ": no such file or directory"
		if err := check(t.Context(), dir, time.Hour); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
