package containerd

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestDefaultRuntimeIsFoundWhereItsInstallerPutsIt(t *testing.T) {
	t.Parallel()
	installed := []string{"/usr/local/nvidia/toolkit/nvidia-container-runtime", "/opt/kwasm/bin/containerd-shim-spin-v2"}
	in := Inputs{Runtimes: Runtimes(func(program string) (string, error) {
		if slices.Contains(installed, program) {
			return program, nil
		}
		return "", exec.ErrNotFound
	})}
	for name, problem := range map[string]string{"runc": "", "nvidia": "", "spin": "", "crun": "found no program crun", "nvidai": `unknown runtime "nvidai"`} {
		cfg := config.Default()
		cfg.Containerd.ConfigDir, cfg.Containerd.DefaultRuntime = t.TempDir(), name
		conf, err := NewDryRun(cfg, in).Effective()
		if (err != nil) != (problem != "") || err != nil && !strings.Contains(err.Error(), problem) {
			t.Errorf("%s: got %v, want %q", name, err, problem)
		}
		if got, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "default_runtime_name"}); got != name {
			t.Errorf("%s: the default is %v", name, got)
		}
	}
}

func TestMistakesOfPastedRegistriesAreNamed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"mirrors:\n\tdocker.io: {}\n":                                  "r.yaml:2: found character that cannot start any token",
		"configs:\n  a.example:\n    auth: {password: “x”}\n":          "r.yaml:3: found typographic quotes",
		"configs:\n  a.example:\n    auth:\n      password: x\u00a0\n": "r.yaml:4: found an invisible character (U+00A0)",
		"mirrors:\n  \u00a0docker.io: {}\n":                            "r.yaml:2: found an invisible character (U+00A0)",
		"mirrors: {}\n---\nconfigs: {a.example: {auth: {}}}\n":         "r.yaml:2: unexpected second YAML document",
	} {
		if _, err := ParseRegistries("r.yaml", []byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
