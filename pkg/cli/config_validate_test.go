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
