package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigWriteNamesStrayWordUnlessItMayBeASecret(t *testing.T) {
	t.Parallel()
	const form = "\nhint: write each flag as --flag=value"
	for line, want := range map[string]string{
		"--disable traefik servicelb":            `"servicelb" after --disable` + form + ", and repeat it for each value: --disable=servicelb\n",
		"--etcd-expose-metrics true --debug":     `"true" after --etcd-expose-metrics` + form + ": --etcd-expose-metrics=true\n",
		"--node-name=a b":                        `"b" after --node-name` + form + "\n",
		"--debug server":                         "\"server\"\nhint: put it before the flags",
		"sever --debug":                          `"sever" before the flags`,
		"-- --agent-token=canary":                `"--" before the flags`,
		"--agent-token canary --disable a b":     `"b" after --disable`,
		"--agent-token a canary":                 "after --agent-token, which is not shown",
		"--agent-token -canary canary":           "after --agent-token, which is not shown",
		"--datastore-endpoint= canary":           "after --datastore-endpoint, which is not shown",
		"--node-name --agent-token canary":       "after --agent-token, which is not shown",
		"--etcd-arg password= canary":            "after --etcd-arg, which is not shown",
		"--debug KELP_TOKEN=canary":              "after --debug, which is not shown",
		"--debug https://me:canary@example.test": "after --debug, which is not shown",
		"--debug https://example.test/canary":    "after --debug, which is not shown",
		"canary0123456789abcdef":                 "before the flags, which is not shown",
	} {
		path := filepath.Join(t.TempDir(), "new.yaml")
		_, err := run(t, append(strings.Fields("config write "+line), path)...)
		var report bytes.Buffer
		Report(&report, err)
		if got := report.String(); !strings.Contains(got, "error: unexpected argument "+want) || strings.Contains(got, "canary") {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s: the file was written", line)
		}
	}
}
