//go:build e2e

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// fatalSettings are valid by themselves, and would keep kelp or its node from starting.
var fatalSettings = map[string]string{
	"kube-apiserver-arg: [oidc-issuer-url=https://id.example.test]\n": "oidc-client-id",
	"kube-apiserver-arg: [feature-gates=NoSuchFeature=true]\n":        "NoSuchFeature",
	"node-ip: 192.0.2.99\n":                         "192.0.2.99 is not an address of this machine",
	"network-interface: eth99\n":                    "no interface eth99",
	"cluster-domain: other.test\n":                  "network.clusterDomain cannot be changed",
	"datastore: etcd\nservice-cidr: 10.99.0.0/16\n": "network.serviceCIDRs cannot be changed",
}

// All commands reject what the next start would reject. If such a file is there all the same, kelp
// starts with the last valid configuration and reports that.
func TestInvalidConfigurationDoesNotStopKelp(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	original := s.MustShell(t, "cat "+scenario.ConfigFile)
	t.Cleanup(func() {
		if err := s.WriteFile(scenario.ContextOf(t), scenario.ConfigFile, original); err != nil {
			t.Error(err)
		}
	})
	for text, want := range fatalSettings {
		s.MustWriteFile(t, "/root/fatal.yaml", text)
		for _, command := range []string{"validate", "diff", "apply"} {
			if out, code := s.Kelp(t, "config", command, "/root/fatal.yaml"); code != 1 || !strings.Contains(out, want) {
				t.Errorf("kelp config %s with %q: status %d, want 1 and %q:\n%s", command, text, code, want, out)
			}
		}
	}
	if now := s.MustShell(t, "cat "+scenario.ConfigFile); now != original {
		t.Fatalf("the configuration was replaced by %q", now)
	}

	s.MustWriteFile(t, scenario.ConfigFile, "node-label: [example.test/live=kept]\n")
	s.AwaitLabelAndTaint(t, "kept", "")
	for _, invalid := range []string{
		"node-lable: [example.test/live=lost]\n", "node: [\n", "kube-apiserver-arg: [oidc-issuer-url=https://id.example.test]\n", "cluster-domain: other.test\n",
	} {
		s.MustStopKelp(t)
		s.MustWriteFile(t, scenario.ConfigFile, invalid)
		s.MustStartKelp(t)
		s.AwaitConfigMessage(t, "the last valid configuration", func(note string) bool {
			return strings.Contains(note, "running with the last valid configuration")
		})
		s.AwaitLabelAndTaint(t, "kept", "")
	}
	s.AwaitLog(t, scenario.Soon, "configuration is invalid, starting with the last valid one")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: the configuration is invalid", "network.clusterDomain cannot be changed")
	hosts.Eventually(t, scenario.Soon, "systemctl status says so", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "systemctl show --property=StatusText --value kelp")
		if err == nil && !strings.Contains(out, "running with the last valid configuration") {
			err = errors.New(out)
		}
		return err
	})
	if out := s.MustShell(t, "stat -c %a /var/lib/kelp/agent/last-config.yaml"); out != "600" {
		t.Errorf("others can read the stored configuration: mode %s", out)
	}

	s.MustWriteFile(t, scenario.ConfigFile, original)
	s.AwaitConfigMessage(t, "nothing", func(note string) bool { return !strings.Contains(note, "invalid") })
	s.AwaitLabelAndTaint(t, "", "")
}
