package reload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestVariablesOfTheNextStartAreChecked(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"HTTPS_PROXY=http://proxy\n#KELP_DEBUG=maybe\nKELP_DEBUG=$OTHER": "false <nil>",
		"export KELP_DEBUG='true'\r\n":                                   "true <nil>",
		"KELP_DEBUG=maybe":                                               "false with the variables in /etc/kelp/kelp.env: KELP_DEBUG",
		"KELP_DEBUK=true":                                                "did you mean KELP_DEBUG",
		"KELP_CLUSTER_DOMAIN=other.test":                                 "network.clusterDomain cannot be changed",
	} {
		r := New(Options{Running: config.Default(), Source: Source{LoadNext: func() (config.Config, config.Origins, bool, error) {
			opts, differs := config.LoadOptions{NoFile: true, Env: []string{"KELP_DEBUG=false"}}.WithEnvironmentFile(text)
			cfg, origins, err := config.Load(opts)
			return cfg, origins, differs, err
		}}})
		next, _, err := r.Next()
		if got := fmt.Sprint(next.Debug, " ", err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

// The process runs with copies of recorded files. They are no change of the user, and must not become
// the last valid configuration.
func TestFallbackDoesNotBlockOtherSettings(t *testing.T) {
	t.Parallel()
	configured := config.Default()
	running, desired := configured, configured
	running.Kubelet.ConfigDir = "/run/kelp/inputs/copy"
	desired.Log.Level = config.LogDebug
	r := New(Options{
		Running: running,
		Source: Source{
			Configured: configured, Replaced: []string{"kubelet.configDir"},
			Load: func(*config.Text) (config.Config, config.Origins, error) { return desired, nil, nil },
		},
		Check: func(_ context.Context, cfg config.Config) error {
			if cfg.Kubelet.ConfigDir != running.Kubelet.ConfigDir {
				return errors.New("typo in a drop-in")
			}
			return nil
		},
	})
	if accepted, _ := r.Accepted(); accepted.Kubelet.ConfigDir != configured.Kubelet.ConfigDir {
		t.Errorf("the last valid configuration contains %s", accepted.Kubelet.ConfigDir)
	}
	if _, _, changes, err := r.load(t.Context(), nil); err != nil || len(changes) != 1 {
		t.Errorf("the changes are %v: %v", changes, err)
	}
	desired.Kubelet.ConfigDir = "/etc/other"
	if _, _, _, err := r.load(t.Context(), nil); err == nil {
		t.Error("a new directory was not checked")
	}
}
