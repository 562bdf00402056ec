package restictest

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// Shipped returns the path of a script that runs the files which kelp embeds.
func Shipped(t testing.TB) string {
	t.Helper()
	return unpacked(t, runtime.GOARCH+"/run")
}

// Oldest returns the path of restic 0.14.
func Oldest(t testing.TB) string {
	t.Helper()
	return unpacked(t, "0.14")
}

// Program returns a restic.Program that runs a file.
func Program(path string) func(context.Context) ([]string, func(), error) {
	return func(context.Context) ([]string, func(), error) { return []string{path}, func() {}, nil }
}

// unpacked returns the path of a file in .build/restic of the module that contains the working directory.
func unpacked(t testing.TB, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for dir != "/" {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	path := filepath.Join(dir, ".build/restic", name)
	need.Programs(t, path)
	return path
}
