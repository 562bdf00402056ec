package process

import (
	"os"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func TestTemporaryFilesStayOutOfTmpUnlessTheUserChooses(t *testing.T) {
	p := config.Paths{RunDir: t.TempDir(), RunTemp: t.TempDir(), Temp: t.TempDir()}
	for name, age := range map[string]time.Duration{"/abandoned": 2 * time.Hour, "/in-use": 0} {
		if err := os.WriteFile(p.Temp+name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(p.Temp+name, time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	for given, want := range map[string]string{"": p.Temp, "/scratch": "/scratch"} {
		t.Setenv("TMPDIR", given)
		t.Setenv("XDG_RUNTIME_DIR", "/run/user/0")
		restore, err := UseOwnTemp(p)
		if run := os.Getenv("XDG_RUNTIME_DIR"); err != nil || os.TempDir() != want || run != p.RunTemp {
			t.Errorf("with TMPDIR=%s, files go to %s and %s: %v", given, os.TempDir(), run, err)
		}
		restore()
		if got := os.Getenv("TMPDIR"); got != given {
			t.Errorf("a restart gets TMPDIR=%s, want %q", got, given)
		}
	}
	if atomicfile.Exists(p.Temp+"/abandoned") || !atomicfile.Exists(p.Temp+"/in-use") {
		t.Error("a start must remove only the abandoned file")
	}
}
