package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSettingsThatOtherSourcesOverride(t *testing.T) {
	t.Parallel()
	const given = "node-label: [disk=ssd]\nlog-level: warn\n"
	for name, c := range map[string]struct{ file, later, environment, unit, want string }{
		"nothing else":      {},
		"the main file":     {file: "log-level: debug\n"},
		"other settings":    {later: "debug: true\n", environment: "HTTPS_PROXY=http://a\n", unit: "ExecStart=kelp server --debug\n"},
		"a longer list":     {later: "node-label+: [a=b]\n"},
		"a later drop-in":   {later: "node-label: [a=b]\n", want: `node.labels would be "a=b" and not "disk=ssd", because of its value from `},
		"the environment":   {environment: "KELP_LOG_LEVEL='debug'\n", want: "from KELP_LOG_LEVEL"},
		"a variable":        {unit: "[Service]\nEnvironment=\"KELP_LOG_LEVEL=debug\"\n", want: "from KELP_LOG_LEVEL"},
		"a flag":            {unit: "ExecStart=\nExecStart=kelp server \\\n  --log-level error\n", want: "from --log-level"},
		"an overridden one": {unit: "ExecStart=kelp server --log-level=error\nExecStart=\nExecStart=kelp server\n"},
	} {
		opts := ServiceOptions(c.environment, c.unit)
		opts.File = filepath.Join(t.TempDir(), "config.yaml")
		opts.DropIn = &Text{Name: filepath.Join(DropIns(opts.File), "00-install.yaml"), Data: []byte(given)}
		_ = os.Mkdir(DropIns(opts.File), 0o700)
		for file, text := range map[string]string{opts.File: c.file, opts.DropIn.Name: "invalid", filepath.Join(DropIns(opts.File), "50-own.yaml"): c.later} {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		merged, mergedOrigins, err := Load(opts)
		if err != nil {
			t.Fatal(err)
		}
		want, origins, _ := Load(LoadOptions{File: t.TempDir() + "/none", Replacement: opts.DropIn})
		if err := want.CheckOverridden(origins, merged, mergedOrigins); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestUnknownVariables(t *testing.T) {
	t.Parallel()
	got := UnknownVariables([]string{"KELP_RESTORE=/a", "KELP_NODE_NAME=a", "KELP_VERSION=", "K3S_CONFIG_FILE=/a", "HOME=/"})
	if !slices.Equal(got, []string{"KELP_RESTORE", "K3S_CONFIG_FILE"}) {
		t.Errorf("got %v", got)
	}
}
