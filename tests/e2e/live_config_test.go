//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// kelp applies changes of the configuration file without a restart.
func TestConfigurationIsReloaded(t *testing.T) {
	s := scenario.SharedServer(t)
	original := s.MustShell(t, "cat "+scenario.ConfigFile)
	pid := s.PID(t)
	t.Cleanup(func() {
		if err := s.WriteFile(scenario.ContextOf(t), scenario.ConfigFile, original); err != nil {
			t.Error(err)
		}
	})
	t.Run("labels and taints", func(t *testing.T) {
		s.MustWriteFile(t, scenario.ConfigFile, "node:\n  labels: [example.test/live=yes]\n  taints: ['example.test/slow=1:PreferNoSchedule']\n")
		s.AwaitLabelAndTaint(t, "yes", "example.test/slow=1:PreferNoSchedule")
		s.AwaitOutput(t, "kelp config diff 2>&1", "")
		s.MustWriteFile(t, scenario.ConfigFile, original)
		s.AwaitLabelAndTaint(t, "", "")
	})
	t.Run("log level", func(t *testing.T) { checkLogLevel(t, s, original) })
	t.Run("snapshot retention", func(t *testing.T) { checkRetention(t, s, original) })
	t.Run("disabled components", func(t *testing.T) { checkDisabledComponents(t, s, original) })
	t.Run("invalid key", func(t *testing.T) {
		s.MustWriteFile(t, scenario.ConfigFile, "node:\n  labels: [example.test/live=yes]\n  tains: []\n")
		s.AwaitConfigMessage(t, "the error", func(message string) bool {
			return strings.Contains(message, "invalid, ignored: "+scenario.ConfigFile+`:3: unknown key "node.tains"; did you mean node.taints?`)
		})
		s.AwaitLog(t, scenario.Soon, "ignored invalid configuration")
		s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: the configuration is invalid", `unknown key "node.tains"; did you mean node.taints?`, "kelp config show")
		if out, code := s.Kelp(t, "config", "diff"); code != 1 || !strings.Contains(out, "did you mean") {
			t.Errorf("kelp config diff with an invalid file: exit status %d, %s", code, out)
		}
		s.AwaitLabelAndTaint(t, "", "")
		s.MustWriteFile(t, scenario.ConfigFile, original)
		s.AwaitConfigMessage(t, "no error", func(message string) bool { return !strings.Contains(message, "invalid") })
	})
	t.Run("settings that need a restart or are fixed", func(t *testing.T) {
		s.MustWriteFile(t, scenario.ConfigFile, "debug: true\n")
		s.AwaitConfigMessage(t, "which settings need a restart", func(message string) bool { return strings.Contains(message, "needs restart: debug") })
		token := s.ServerToken(t)
		s.MustWriteFile(t, "/root/new.yaml", "debug: true\nlog-level: debug\ntoken: "+token+"\n")
		out, code := s.Kelp(t, "config", "diff", "-o", "json", "/root/new.yaml")
		var changes []struct{ Setting, Old, New, Change, Scope, Origin string }
		if err := json.Unmarshal([]byte(out), &changes); err != nil || code != 3 || len(changes) != 3 {
			t.Fatalf("kelp config diff: exit status %d, %v:\n%s", code, err, out)
		}
		if c := changes[2]; c.Setting != "log.level" || c.Old != "info" || c.New != "debug" || c.Change != "live" || c.Scope != "node" || c.Origin != "/root/new.yaml:2" {
			t.Errorf("kelp config diff reports %+v for log.level", c)
		}
		if strings.Contains(out, token) {
			t.Errorf("kelp config diff prints a secret:\n%s", out)
		}
		s.MustWriteFile(t, "/root/new.yaml", "cluster-domain: other.test\nlog-level: debug\n")
		out, code = s.Kelp(t, "config", "apply", "/root/new.yaml")
		if code != 1 || !strings.Contains(out, "network.clusterDomain") || s.MustShell(t, "cat "+scenario.ConfigFile) != "debug: true" {
			t.Errorf("kelp config apply with a fixed setting: exit status %d, %s", code, out)
		}
		s.MustWriteFile(t, scenario.ConfigFile, original)
		s.AwaitConfigMessage(t, "no pending settings", func(message string) bool { return !strings.Contains(message, "needs restart") })
	})
	if now := s.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// checkLogLevel enables and disables debug messages.
func checkLogLevel(t *testing.T, s *scenario.Server, original string) {
	const applied = "applied configuration changes name=log.level"
	configure := func(text string) {
		before := strings.Count(s.Log(t), applied)
		s.MustWriteFile(t, scenario.ConfigFile, text)
		s.AwaitLogCount(t, scenario.Soon, applied, before+1)
	}
	// Messages that were written during the change can appear after it, so both checks are repeated.
	awaitDebugMessages := func(want bool) {
		hosts.Eventually(t, scenario.Soon, fmt.Sprintf("requests cause debug messages: %t", want), func(context.Context) error {
			before := strings.Count(s.Log(t), " DEBUG ")
			s.MustKubectl(t, "create", "namespace", "log-level")
			s.MustKubectl(t, "delete", "namespace", "log-level")
			if n := strings.Count(s.Log(t), " DEBUG ") - before; (n > 0) != want {
				return fmt.Errorf("kelp logged %d", n)
			}
			return nil
		})
	}
	configure("log-level: debug\n")
	awaitDebugMessages(true)
	configure(original)
	awaitDebugMessages(false)
}

// checkRetention reduces the number of snapshots to keep. To save time, it turns on-demand
// snapshots into scheduled ones by changing their description files.
func checkRetention(t *testing.T, s *scenario.Server, original string) {
	var mine []string
	for range 2 {
		file := s.SaveSnapshot(t, "live")
		mine = append(mine, path.Base(file))
		s.MustShell(t, fmt.Sprintf(`sed -i 's/"reason": "on-demand"/"reason": "schedule"/' %s.json; grep -q '"schedule"' %[1]s.json`, file))
		hosts.Eventually(t, scenario.Soon, "the next snapshot gets another name", func(ctx context.Context) error {
			_, err := s.Run(ctx, "sh", "-c", `[ $(date +%s) -gt $(stat -c %Y `+file+`) ]`)
			return err
		})
	}
	t.Cleanup(func() {
		if _, err := s.Run(scenario.ContextOf(t), "sh", "-c", "rm -f "+scenario.SnapshotsDir+"/live-*"); err != nil {
			t.Error(err)
		}
	})
	s.MustWriteFile(t, scenario.ConfigFile, "snapshots: {retain: 1, keepDaily: 0}\n")
	hosts.Eventually(t, scenario.Soon, "only the newest snapshot is left", func(ctx context.Context) error {
		list, err := s.Snapshots(ctx)
		var left []string
		for _, e := range list {
			if strings.HasPrefix(path.Base(e.Location), "live-") {
				left = append(left, path.Base(e.Location))
			}
		}
		if err == nil && (len(left) != 1 || left[0] != mine[1]) {
			err = fmt.Errorf("the snapshots are %v", left)
		}
		return err
	})
	s.MustWriteFile(t, scenario.ConfigFile, original)
}

// checkDisabledComponents disables three components while kelp runs, and enables them again.
func checkDisabledComponents(t *testing.T, s *scenario.Server, original string) {
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	namespace := s.Namespace(t, "live-policies")
	s.Apply(t, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: any, namespace: `+namespace+`}, spec: {podSelector: {}}}`)
	s.AwaitPolicyTable(t, true)
	s.MustWriteFile(t, scenario.ConfigFile, "components: {disable: [local-storage, servicelb, network-policy]}\n")
	hosts.Eventually(t, scenario.PodUp, "the objects of local-storage are deleted", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "deployments,storageclasses,serviceaccounts", "-A", "-o", "name")
		if err == nil && strings.Contains(out, "local-path") {
			return fmt.Errorf("still exists:\n%s", out)
		}
		return err
	})
	s.AwaitPolicyTable(t, false)
	for _, component := range []string{"local-storage", "servicelb", "network-policy"} {
		s.AwaitComponentError(t, component, "disabled")
	}
	s.MustWriteFile(t, scenario.ConfigFile, original)
	s.AwaitPolicyTable(t, true)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
}

// A configuration that is applied with --try is reverted unless it is confirmed, also if kelp is
// restarted or stopped at that time.
func TestUnconfirmedConfigurationIsReverted(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	original := s.MustShell(t, "cat "+scenario.ConfigFile)
	t.Cleanup(func() {
		if err := s.WriteFile(scenario.ContextOf(t), scenario.ConfigFile, original); err != nil {
			t.Error(err)
		}
	})
	const tried = "node-label: [example.test/live=tried]\n"
	s.MustWriteFile(t, "/root/tried.yaml", tried)
	try := func(t *testing.T, limit string) {
		t.Helper()
		out, code := s.Kelp(t, "config", "apply", "--try", limit, "/root/tried.yaml")
		if code != 0 || !strings.Contains(out, "applied: node.labels: - → example.test/live=tried") || !strings.Contains(out, "Reverts at ") {
			t.Fatalf("kelp config apply --try: exit status %d, %s", code, out)
		}
	}
	awaitReverted := func(t *testing.T) {
		t.Helper()
		hosts.Eventually(t, 2*scenario.Soon, "the previous file is restored", func(ctx context.Context) error {
			text, err := s.Run(ctx, "cat", scenario.ConfigFile)
			if err == nil && strings.TrimSpace(text) != original {
				err = fmt.Errorf("the file contains %q", text)
			}
			return err
		})
		s.AwaitLabelAndTaint(t, "", "")
		if text := s.MustShell(t, "cat "+scenario.ConfigFile+".reverted"); text != strings.TrimSpace(tried) {
			t.Errorf("the backup of the unconfirmed configuration contains %q", text)
		}
	}
	t.Run("kelp runs", func(t *testing.T) {
		try(t, "10s")
		awaitReverted(t)
	})
	// The other tests do not wait for the end of the period, but change it.
	endPeriod := "sed -Ei 's/\"until\": ?\"[^\"]*\"/\"until\":\"2020-01-01T00:00:00Z\"/' " + scenario.ConfigFile + ".trial"
	t.Run("kelp restarts", func(t *testing.T) {
		try(t, "1h")
		s.AwaitLabelAndTaint(t, "tried", "")
		if out, code := s.Kelp(t, "config", "apply", "/root/tried.yaml"); code != 1 || !strings.Contains(out, "not confirmed") {
			t.Errorf("a second kelp config apply: exit status %d, %s; want an error", code, out)
		}
		s.MustStopKelp(t)
		s.MustStartKelp(t)
		s.AwaitConfigMessage(t, "when it reverts the configuration", func(message string) bool { return strings.Contains(message, "reverts in") })
		s.AwaitLabelAndTaint(t, "tried", "")
		s.MustShell(t, endPeriod)
		awaitReverted(t)
	})
	t.Run("kelp is stopped", func(t *testing.T) {
		try(t, "1h")
		s.MustStopKelp(t)
		s.MustShell(t, endPeriod)
		if text := s.MustShell(t, "cat "+scenario.ConfigFile); text != strings.TrimSpace(tried) {
			t.Errorf("the file changed while kelp was stopped: %q", text)
		}
		s.MustStartKelp(t)
		awaitReverted(t)
		s.AwaitLog(t, scenario.Soon, "reverted configuration that was not confirmed in time")
	})
	t.Run("configuration is confirmed", func(t *testing.T) {
		try(t, "1h")
		if out, code := s.Kelp(t, "config", "confirm"); code != 0 {
			t.Fatalf("kelp config confirm: exit status %d, %s", code, out)
		}
		if out, code := s.Kelp(t, "config", "confirm"); code != 1 {
			t.Errorf("a second kelp config confirm: exit status %d, %s; want an error", code, out)
		}
		s.MustShell(t, "! test -e "+scenario.ConfigFile+".trial")
		s.MustWriteFile(t, "/root/empty.yaml", original)
		if out, code := s.Kelp(t, "config", "apply", "/root/empty.yaml"); code != 0 || !strings.Contains(out, "applied: node.labels") {
			t.Errorf("kelp config apply with the original file: exit status %d, %s", code, out)
		}
		if text := s.MustShell(t, "cat "+scenario.ConfigFile+".previous"); text != strings.TrimSpace(tried) {
			t.Errorf("the backup of the replaced configuration contains %q", text)
		}
		s.AwaitLabelAndTaint(t, "", "")
	})
	t.Run("kelp config edit", func(t *testing.T) {
		s.MustWriteFile(t, "/root/editor", "#!/bin/sh\nif grep -q '^#!' \"$1\"; then sed -i 's/levle/level/' \"$1\"; else echo 'log-levle: info' >>\"$1\"; fi\n")
		out := s.MustShell(t, "chmod +x /root/editor; EDITOR=/root/editor "+hosts.KelpPath+" config edit")
		if text := s.MustShell(t, "cat "+scenario.ConfigFile); !strings.Contains(out, "configuration applied") || !strings.Contains(text, "log-level: info") || strings.Contains(text, "#!") {
			t.Errorf("kelp config edit printed %q, and the file contains\n%s", out, text)
		}
	})
}
