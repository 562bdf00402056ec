package cli

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestUpgradeUsageErrors(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"takes one file or URL":                            {},
		"takes one file or URL ":                           {"a", "b"},
		"takes no file":                                    {"--rollback", "a"},
		"cannot be used with --cluster":                    {"--rollback", "--cluster"},
		"require --cluster":                                {"--drain", "a"},
		"--timeout must be greater than 0":                 {"--timeout=-1s", "a"},
		`"xml" is not one of table, json`:                  {"-o", "xml", "a"},
		"unknown flag --rolback; --rollback":               {"--rolback"},
		"this command is for internal use by kelp upgrade": {"rehearse"},
	} {
		want, advice, _ := strings.Cut(strings.TrimSpace(want), "; ")
		_, err := run(t, append([]string{"upgrade"}, args...)...)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(hint.Of(err), advice) {
			t.Errorf("kelp upgrade %v: %v (%s), want %q (%q)", args, err, hint.Of(err), want, advice)
		}
	}
}

func TestConfigOfRunningProcess(t *testing.T) {
	t.Parallel()
	path := file(t, "snapshots: {retain: 7}\n")
	cfg, err := configOf(t.Context(), "server", []string{"--node-name=alpha", "--advertise-address=192.0.2.7", "--restore=x"}, []string{"KELP_CONFIG=" + path, "KELP_DATA_DIR=/srv/kelp", "HOME=/"})
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Node.Name != "alpha" || cfg.DataDir != "/srv/kelp" || cfg.Snapshots.Retain != 7 {
		t.Errorf("got %s, %s, %d", cfg.Node.Name, cfg.DataDir, cfg.Snapshots.Retain)
	}
	if _, err := configOf(t.Context(), "agent", []string{"--no-such=x"}, nil); err == nil || !strings.Contains(err.Error(), "unknown flag --no-such") {
		t.Errorf("got %v", err)
	}
}
