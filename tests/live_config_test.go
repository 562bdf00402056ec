//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/hosts"
)

const configFile = "/etc/kelp/config.yaml"

// kelp runs kelp with these arguments, and returns its output and exit status.
func (s *server) kelp(t *testing.T, args ...string) (string, int) {
	t.Helper()
	r, err := s.Exec(t.Context(), "", append([]string{hosts.KelpPath}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return r.Stdout + r.Stderr, r.Code
}

// awaitConfigMessage waits until kelp status shows an expected message about the configuration.
func (s *server) awaitConfigMessage(t *testing.T, what string, expected func(message string) bool) {
	t.Helper()
	hosts.Eventually(t, soon, "kelp status shows "+what, func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "status", "--components")
		if err != nil {
			return err
		}
		for line := range strings.Lines(out) {
			if rest, ok := strings.CutPrefix(line, "config-reload "); ok && expected(rest) {
				return nil
			}
		}
		return fmt.Errorf("it shows:\n%s", out)
	})
}

// awaitLabelAndTaint waits until the node has this label and taint, or none if they are "".
func (s *server) awaitLabelAndTaint(t *testing.T, label, taint string) {
	t.Helper()
	client := s.client(t)
	hosts.Eventually(t, soon, fmt.Sprintf("the node has the label %q and the taint %q", label, taint), func(ctx context.Context) error {
		nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil || len(nodes.Items) != 1 {
			return fmt.Errorf("list nodes: %v, %w", nodes, err)
		}
		node := nodes.Items[0]
		var taints []string
		for _, x := range node.Spec.Taints {
			if !strings.HasPrefix(x.Key, corev1.LabelNamespaceSuffixNode) && !strings.HasPrefix(x.Key, "node.kubernetes.io/") {
				taints = append(taints, x.ToString())
			}
		}
		if got := node.Labels["example.test/live"]; got != label || strings.Join(taints, " ") != taint {
			return fmt.Errorf("it has %q and %q", got, taints)
		}
		return nil
	})
}

// kelp applies changes of the configuration file without a restart.
func TestConfigurationIsReloaded(t *testing.T) {
	s := sharedServer(t)
	original := s.run(t, "cat "+configFile)
	pid := s.pid(t)
	t.Cleanup(func() {
		if err := s.WriteFile(contextOf(t), configFile, original); err != nil {
			t.Error(err)
		}
	})
	t.Run("labels and taints", func(t *testing.T) {
		s.write(t, configFile, "node:\n  labels: [example.test/live=yes]\n  taints: ['example.test/slow=1:PreferNoSchedule']\n")
		s.awaitLabelAndTaint(t, "yes", "example.test/slow=1:PreferNoSchedule")
		s.awaitOutput(t, "kelp config diff 2>&1", "")
		s.write(t, configFile, original)
		s.awaitLabelAndTaint(t, "", "")
	})
	t.Run("log level", func(t *testing.T) { s.checkLogLevel(t, original) })
	t.Run("snapshot retention", func(t *testing.T) { s.checkRetention(t, original) })
	t.Run("disabled components", func(t *testing.T) { s.checkDisabledComponents(t, original) })
	t.Run("invalid key", func(t *testing.T) {
		s.write(t, configFile, "node:\n  labels: [example.test/live=yes]\n  tains: []\n")
		s.awaitConfigMessage(t, "the error", func(message string) bool {
			return strings.Contains(message, "invalid, ignored: "+configFile+`:3: unknown key "node.tains"; did you mean node.taints?`)
		})
		s.awaitLog(t, soon, "ignored invalid configuration")
		s.awaitDiagnosis(t, soon, "problem", "kelp: the configuration is invalid", `unknown key "node.tains"; did you mean node.taints?`, "kelp config show")
		if out, code := s.kelp(t, "config", "diff"); code != 1 || !strings.Contains(out, "did you mean") {
			t.Errorf("kelp config diff with an invalid file: exit status %d, %s", code, out)
		}
		s.awaitLabelAndTaint(t, "", "")
		s.write(t, configFile, original)
		s.awaitConfigMessage(t, "no error", func(message string) bool { return !strings.Contains(message, "invalid") })
	})
	t.Run("settings that need a restart or are fixed", func(t *testing.T) {
		s.write(t, configFile, "debug: true\n")
		s.awaitConfigMessage(t, "which settings need a restart", func(message string) bool { return strings.Contains(message, "needs restart: debug") })
		token := s.serverToken(t)
		s.write(t, "/root/new.yaml", "debug: true\nlog-level: debug\ntoken: "+token+"\n")
		out, code := s.kelp(t, "config", "diff", "-o", "json", "/root/new.yaml")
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
		s.write(t, "/root/new.yaml", "cluster-domain: other.test\nlog-level: debug\n")
		out, code = s.kelp(t, "config", "apply", "/root/new.yaml")
		if code != 1 || !strings.Contains(out, "network.clusterDomain") || s.run(t, "cat "+configFile) != "debug: true" {
			t.Errorf("kelp config apply with a fixed setting: exit status %d, %s", code, out)
		}
		s.write(t, configFile, original)
		s.awaitConfigMessage(t, "no pending settings", func(message string) bool { return !strings.Contains(message, "needs restart") })
	})
	if now := s.pid(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// checkLogLevel enables and disables debug messages.
func (s *server) checkLogLevel(t *testing.T, original string) {
	const applied = "applied configuration changes name=log.level"
	configure := func(text string) {
		before := strings.Count(s.log(t), applied)
		s.write(t, configFile, text)
		s.awaitLogCount(t, soon, applied, before+1)
	}
	// Messages that were written during the change can appear after it, so both checks are repeated.
	awaitDebugMessages := func(want bool) {
		hosts.Eventually(t, soon, fmt.Sprintf("requests cause debug messages: %t", want), func(context.Context) error {
			before := strings.Count(s.log(t), " DEBUG ")
			s.kubectl(t, "create", "namespace", "log-level")
			s.kubectl(t, "delete", "namespace", "log-level")
			if n := strings.Count(s.log(t), " DEBUG ") - before; (n > 0) != want {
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
func (s *server) checkRetention(t *testing.T, original string) {
	var mine []string
	for range 2 {
		file := s.saveSnapshot(t, "live")
		mine = append(mine, path.Base(file))
		s.run(t, fmt.Sprintf(`sed -i 's/"reason": "on-demand"/"reason": "schedule"/' %s.json; grep -q '"schedule"' %[1]s.json`, file))
		hosts.Eventually(t, soon, "the next snapshot gets another name", func(ctx context.Context) error {
			_, err := s.Run(ctx, "sh", "-c", `[ $(date +%s) -gt $(stat -c %Y `+file+`) ]`)
			return err
		})
	}
	t.Cleanup(func() {
		if _, err := s.Run(contextOf(t), "sh", "-c", "rm -f "+snapshotsDir+"/live-*"); err != nil {
			t.Error(err)
		}
	})
	s.write(t, configFile, "snapshots: {retain: 1}\n")
	hosts.Eventually(t, soon, "only the newest snapshot is left", func(ctx context.Context) error {
		list, err := s.snapshots(ctx)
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
	s.write(t, configFile, original)
}

// checkDisabledComponents disables three components while kelp runs, and enables them again.
func (s *server) checkDisabledComponents(t *testing.T, original string) {
	s.awaitDeployments(t, "kube-system", 1, ready)
	namespace := s.namespace(t, "live-policies")
	s.apply(t, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: any, namespace: `+namespace+`}, spec: {podSelector: {}}}`)
	s.awaitPolicyTable(t, true)
	s.write(t, configFile, "components: {disable: [local-storage, servicelb, network-policy]}\n")
	hosts.Eventually(t, podUp, "the objects of local-storage are deleted", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "deployments,storageclasses,serviceaccounts", "-A", "-o", "name")
		if err == nil && strings.Contains(out, "local-path") {
			return fmt.Errorf("still exists:\n%s", out)
		}
		return err
	})
	s.awaitPolicyTable(t, false)
	for _, component := range []string{"local-storage", "servicelb", "network-policy"} {
		s.awaitComponentError(t, component, "disabled")
	}
	s.write(t, configFile, original)
	s.awaitPolicyTable(t, true)
	s.awaitDeployments(t, "kube-system", 1, ready)
}

// A configuration that is applied with --try is reverted unless it is confirmed, also if kelp is
// restarted or stopped at that time.
func TestUnconfirmedConfigurationIsReverted(t *testing.T) {
	s := sharedServer(t)
	original := s.run(t, "cat "+configFile)
	t.Cleanup(func() {
		if err := s.WriteFile(contextOf(t), configFile, original); err != nil {
			t.Error(err)
		}
	})
	const tried = "node-label: [example.test/live=tried]\n"
	s.write(t, "/root/tried.yaml", tried)
	try := func(t *testing.T, limit string) {
		t.Helper()
		out, code := s.kelp(t, "config", "apply", "--try", limit, "/root/tried.yaml")
		if code != 0 || !strings.Contains(out, "applied: node.labels: - → example.test/live=tried") || !strings.Contains(out, "Reverts at ") {
			t.Fatalf("kelp config apply --try: exit status %d, %s", code, out)
		}
	}
	awaitReverted := func(t *testing.T) {
		t.Helper()
		hosts.Eventually(t, 2*soon, "the previous file is restored", func(ctx context.Context) error {
			text, err := s.Run(ctx, "cat", configFile)
			if err == nil && strings.TrimSpace(text) != original {
				err = fmt.Errorf("the file contains %q", text)
			}
			return err
		})
		s.awaitLabelAndTaint(t, "", "")
		if text := s.run(t, "cat "+configFile+".reverted"); text != strings.TrimSpace(tried) {
			t.Errorf("the backup of the unconfirmed configuration contains %q", text)
		}
	}
	t.Run("kelp runs", func(t *testing.T) {
		try(t, "10s")
		awaitReverted(t)
	})
	// The other tests do not wait for the end of the period, but change it.
	endPeriod := "sed -Ei 's/\"until\": ?\"[^\"]*\"/\"until\":\"2020-01-01T00:00:00Z\"/' " + configFile + ".trial"
	t.Run("kelp restarts", func(t *testing.T) {
		try(t, "1h")
		s.awaitLabelAndTaint(t, "tried", "")
		if out, code := s.kelp(t, "config", "apply", "/root/tried.yaml"); code != 1 || !strings.Contains(out, "not confirmed") {
			t.Errorf("a second kelp config apply: exit status %d, %s; want an error", code, out)
		}
		s.stopKelp(t)
		s.start(t)
		s.awaitConfigMessage(t, "when it reverts the configuration", func(message string) bool { return strings.Contains(message, "reverts in") })
		s.awaitLabelAndTaint(t, "tried", "")
		s.run(t, endPeriod)
		awaitReverted(t)
	})
	t.Run("kelp is stopped", func(t *testing.T) {
		try(t, "1h")
		s.stopKelp(t)
		s.run(t, endPeriod)
		if text := s.run(t, "cat "+configFile); text != strings.TrimSpace(tried) {
			t.Errorf("the file changed while kelp was stopped: %q", text)
		}
		s.start(t)
		awaitReverted(t)
		s.awaitLog(t, soon, "reverted configuration that was not confirmed in time")
	})
	t.Run("configuration is confirmed", func(t *testing.T) {
		try(t, "1h")
		if out, code := s.kelp(t, "config", "confirm"); code != 0 {
			t.Fatalf("kelp config confirm: exit status %d, %s", code, out)
		}
		if out, code := s.kelp(t, "config", "confirm"); code != 1 {
			t.Errorf("a second kelp config confirm: exit status %d, %s; want an error", code, out)
		}
		s.run(t, "! test -e "+configFile+".trial")
		s.write(t, "/root/empty.yaml", original)
		if out, code := s.kelp(t, "config", "apply", "/root/empty.yaml"); code != 0 || !strings.Contains(out, "applied: node.labels") {
			t.Errorf("kelp config apply with the original file: exit status %d, %s", code, out)
		}
		if text := s.run(t, "cat "+configFile+".previous"); text != strings.TrimSpace(tried) {
			t.Errorf("the backup of the replaced configuration contains %q", text)
		}
		s.awaitLabelAndTaint(t, "", "")
	})
	t.Run("kelp config edit", func(t *testing.T) {
		s.write(t, "/root/editor", "#!/bin/sh\nif grep -q '^#!' \"$1\"; then sed -i 's/levle/level/' \"$1\"; else echo 'log-levle: info' >>\"$1\"; fi\n")
		out := s.run(t, "chmod +x /root/editor; EDITOR=/root/editor "+hosts.KelpPath+" config edit")
		if text := s.run(t, "cat "+configFile); !strings.Contains(out, "configuration applied") || !strings.Contains(text, "log-level: info") || strings.Contains(text, "#!") {
			t.Errorf("kelp config edit printed %q, and the file contains\n%s", out, text)
		}
	})
}
