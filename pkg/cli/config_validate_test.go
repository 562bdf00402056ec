package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestValidateKnowsTheInputsOfTheNode(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct{ name, text, want string }{
		{"mirrors.yaml", "mirrors:\n  a.example: {endpoint: [https://m.example]}\n", "mirrors.yaml: valid"},
		{"registries.yaml", "mirrors:\n  a.example: {endpoints: []}\n", `registries.yaml:2: unknown key "endpoints"`},
		{"config.yaml", "private-registry: " + dir + "/registries.yaml\n", `registries.yaml:2: unknown key "endpoints"`},
		{"config.yaml", "kubelet-arg: [max-pods=300]\n", "a node has 253 addresses"},
		{"config.yaml", "resolv-conf: " + dir + "/absent\n", "resolv-conf of the kubelet"},
	} {
		file := filepath.Join(dir, c.name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := run(t, "config", "validate", file)
		if got := fmt.Sprint(out, err); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

func TestValidateWarnsOfLostLines(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, dir := range []string{"run/systemd/system", "etc/kelp"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(root, "etc/kelp/kelp.env"), []byte("A=1\nexport B=2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	warnOfLostLines(&out, root)
	const want = "warning: line 2 of /etc/kelp/kelp.env starts with export, so systemd skips it\nhint: remove that word, and restart kelp\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
