//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const kubeletDropIns = "/etc/kelp/kubelet.conf.d/"

// kubeletDropIn returns a kubelet configuration file with these settings.
func kubeletDropIn(settings string) string {
	return "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + settings + "\n"
}

// If the kubelet rejects its configuration and has no fallback, the API server and the datastore keep
// running in the same process. The kubelet starts when the configuration is corrected.
func TestFailedNodeLeavesTheControlPlaneRunning(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("node-fails"), "disableFallback: true\n")
	s.MustStartKelp(t)
	s.MustShell(t, "mkdir -p "+kubeletDropIns)
	t.Run("CPU manager policy changes", func(t *testing.T) { checkCPUPolicyChange(t, s) })
	for _, c := range []struct {
		name, settings string
		restarts       bool // whether kelp restarts itself when the setting is corrected
		cause          string
	}{
		{"unknown field", "maxPod: 5", false, "maxPod"},
		{"rejected before the kubelet starts", `reservedSystemCPUs: "9999"`, false, "not a subset of online-cpus"},
		{"rejected by the running kubelet", `systemReserved: {memory: 9000Gi}`, true, "invalid Node Allocatable configuration"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.MustWriteFile(t, kubeletDropIns+"99-wrong.conf", kubeletDropIn(c.settings))
			s.MustStopKelp(t)
			s.MustStartKelp(t)
			pid, starts := s.PID(t), s.KelpStarts(t)
			s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: component kubelet failed", c.cause)
			s.MustKubectl(t, "create", "configmap", fmt.Sprintf("without-node-%d", len(c.settings)))
			// During each new attempt, the state is "starting".
			hosts.Eventually(t, scenario.Soon, "kelp status shows that the kubelet fails because of "+c.cause, func(ctx context.Context) error {
				st, err := s.Component(ctx, "kubelet")
				if err == nil && (st.State != "failing" || !strings.Contains(st.LastError, c.cause)) {
					err = fmt.Errorf("state is %s: %s", st.State, st.LastError)
				}
				return err
			})
			s.MustShell(t, "rm "+kubeletDropIns+"99-wrong.conf")
			s.AwaitComponent(t, "kubelet")
			if now := s.PID(t); now != pid {
				t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
			}
			if again := s.KelpStarts(t) - starts; again != map[bool]int{true: 1}[c.restarts] {
				t.Errorf("kelp restarted itself %d times", again)
			}
		})
	}
}

// checkCPUPolicyChange changes the CPU manager policy. The kubelet does not start with the state of
// another policy, so kelp moves that to a backup file.
func checkCPUPolicyChange(t *testing.T, s *scenario.Server) {
	s.MustWriteFile(t, kubeletDropIns+"10-cpus.conf", kubeletDropIn("cpuManagerPolicy: static\nreservedSystemCPUs: \"0\""))
	s.MustStopKelp(t)
	s.MustStartKelp(t)
	s.AwaitComponent(t, "kubelet")
	if old := s.MustShell(t, "cat /var/lib/kubelet/cpu_manager_state.old"); !strings.Contains(old, `"none"`) {
		t.Errorf("the backup of the old state contains %s", old)
	}
	if now := s.MustShell(t, "cat /var/lib/kubelet/cpu_manager_state"); !strings.Contains(now, "static") {
		t.Errorf("the new state contains %s", now)
	}
}
