package containerd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// It is not parallel: a child of another test could keep a new script open for writing.
func TestRuntimeIsAvailableOnlyIfItStartsContainer(t *testing.T) {
	dir := t.TempDir()
	script := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	works := script("works", `grep -q ociVersion "$5/config.json"`)
	fails := script("fails", "echo unknown version specified >&2; exit 1")
	for name, c := range map[string]struct {
		runc, crun, standard string
		available            bool
		problem              string
	}{
		"works":                {runc: works, crun: works, standard: "crun", available: true, problem: "<nil>"},
		"fails":                {runc: works, crun: fails, problem: "<nil>"},
		"fails as the default": {runc: works, crun: fails, standard: "crun", available: true, problem: "default runtime crun: " + fails + " cannot start a container: unknown version specified"},
		"fails like runc":      {runc: fails, crun: fails, available: true, problem: "<nil>"},
	} {
		cfg := config.Default()
		cfg.DataDir = dir
		cfg.Containerd.ConfigDir = dir
		cfg.Containerd.DefaultRuntime = c.standard
		in := Inputs{Runtimes: []Runtime{{Handler: runc, Type: runcShim, Binary: c.runc}, {Handler: "crun", Type: runcShim, Binary: c.crun}}}
		conf, err := NewDryRun(cfg, in).Effective()
		if err != nil {
			t.Fatal(err)
		}
		trial := runtimeTrial{runc: c.runc, dir: dir}
		trial.removeUnusable(t.Context(), conf, in.Runtimes)
		if available := binaryOf(conf, "crun") != ""; available != c.available {
			t.Errorf("%s: available is %v", name, available)
		}
		if got := fmt.Sprint(trial.checkDefault(t.Context(), conf)); !strings.Contains(got, c.problem) {
			t.Errorf("%s: got %s, want %s", name, got, c.problem)
		}
	}
}
