//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

const kubeletDropIns = "/etc/kelp/kubelet.conf.d/"

// kubeletDropIn returns a kubelet configuration file with these settings.
func kubeletDropIn(settings string) string {
	return "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + settings + "\n"
}

// componentStatus is the status of a component in kelp status -o json.
type componentStatus struct{ Name, State, LastError string }

func (s *server) component(ctx context.Context, name string) (componentStatus, error) {
	r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "-o", "json") // exits with status 3 if a component is not ready
	if err != nil {
		return componentStatus{}, err
	}
	var st struct{ Components []componentStatus }
	if err := json.Unmarshal([]byte(r.Stdout), &st); err != nil {
		return componentStatus{}, fmt.Errorf("%w: %s%s", err, r.Stdout, r.Stderr)
	}
	for _, c := range st.Components {
		if c.Name == name {
			return c, nil
		}
	}
	return componentStatus{}, errors.New("unknown component " + name)
}

// If the kubelet rejects its configuration, the API server and the datastore keep running in the
// same process. The kubelet starts when the configuration is corrected.
func TestFailedNodeLeavesTheControlPlaneRunning(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("node-fails"), "")
	s.start(t)
	s.run(t, "mkdir -p "+kubeletDropIns)
	t.Run("CPU manager policy changes", s.checkCPUPolicyChange)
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
			s.write(t, kubeletDropIns+"99-wrong.conf", kubeletDropIn(c.settings))
			s.stopKelp(t)
			s.start(t)
			pid, starts := s.pid(t), s.kelpStarts(t)
			s.awaitDiagnosis(t, soon, "problem", "kelp: component kubelet failed", c.cause)
			s.kubectl(t, "create", "configmap", fmt.Sprintf("without-node-%d", len(c.settings)))
			// During each new attempt, the state is "starting".
			hosts.Eventually(t, soon, "kelp status shows that the kubelet fails because of "+c.cause, func(ctx context.Context) error {
				st, err := s.component(ctx, "kubelet")
				if err == nil && (st.State != "failing" || !strings.Contains(st.LastError, c.cause)) {
					err = fmt.Errorf("state is %s: %s", st.State, st.LastError)
				}
				return err
			})
			s.run(t, "rm "+kubeletDropIns+"99-wrong.conf")
			s.awaitComponent(t, "kubelet")
			if now := s.pid(t); now != pid {
				t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
			}
			if again := s.kelpStarts(t) - starts; again != map[bool]int{true: 1}[c.restarts] {
				t.Errorf("kelp restarted itself %d times", again)
			}
		})
	}
}

// kelpStarts returns how often kelp has logged a start on the host.
func (s *server) kelpStarts(t *testing.T) int {
	t.Helper()
	return strings.Count(s.log(t), "starting kelp server")
}

func (s *server) awaitComponent(t *testing.T, name string) {
	t.Helper()
	hosts.Eventually(t, ready, "component "+name+" is ready", func(ctx context.Context) error {
		st, err := s.component(ctx, name)
		if err == nil && st.State != "ready" {
			err = fmt.Errorf("state is %s: %s", st.State, st.LastError)
		}
		return err
	})
}

// checkCPUPolicyChange changes the CPU manager policy. The kubelet does not start with the state of
// another policy, so kelp moves that to a backup file.
func (s *server) checkCPUPolicyChange(t *testing.T) {
	s.write(t, kubeletDropIns+"10-cpus.conf", kubeletDropIn("cpuManagerPolicy: static\nreservedSystemCPUs: \"0\""))
	s.stopKelp(t)
	s.start(t)
	s.awaitComponent(t, "kubelet")
	if old := s.run(t, "cat /var/lib/kubelet/cpu_manager_state.old"); !strings.Contains(old, `"none"`) {
		t.Errorf("the backup of the old state contains %s", old)
	}
	if now := s.run(t, "cat /var/lib/kubelet/cpu_manager_state"); !strings.Contains(now, "static") {
		t.Errorf("the new state contains %s", now)
	}
}
