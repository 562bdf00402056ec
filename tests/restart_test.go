//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/tests/hosts"
)

// podIdentity returns values that change when a pod or its container is replaced or restarted.
func podIdentity(p *corev1.Pod) string {
	c := p.Status.ContainerStatuses[0]
	if c.State.Running == nil {
		return "not running: " + c.State.String()
	}
	return fmt.Sprintf("%s %s restarts=%d started=%s", p.UID, c.ContainerID, c.RestartCount, c.State.Running.StartedAt.UTC())
}

// After systemctl stop, pods keep running and are reachable. The next start manages them again.
func TestPodsKeepRunningWhileKelpIsStopped(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("restart"), "")
	s.start(t)
	s.apply(t, fmt.Sprintf(appManifest, "stay", "LoadBalancer", 8088))
	before := s.awaitPod(t, "stay", "app=web", podUp)
	s.awaitDeployments(t, "stay", 1, podUp)
	page := "http://" + s.Address + ":8088/"
	awaitPage(t, soon, env.lab.Dial, page)

	// On a busy machine, a component can miss its deadline to stop. One that hangs misses it each time.
	for clean, late := 0, 0; clean < 2; {
		s.stopKelp(t)
		if result := s.run(t, "systemctl show --property=Result --value kelp"); result == "success" {
			clean++
		} else if late++; late > 3 || strings.Count(s.log(t), "error: not stopped after") != late {
			t.Fatalf("systemctl stop had the result %q, want success", result)
		}
		if _, err := env.lab.Dial(t.Context(), "tcp", s.Address+":6443"); err == nil {
			t.Error("the API port is open after kelp has stopped")
		}
		awaitPage(t, soon, env.lab.Dial, page)
		t.Logf("restart took %s", s.start(t).Round(time.Millisecond))
		after := s.awaitPodNamed(t, "stay", before.Name, soon)
		if podIdentity(before) != podIdentity(after) {
			t.Errorf("the pod was restarted: it was %s and is %s", podIdentity(before), podIdentity(after))
		}
		awaitPage(t, soon, env.lab.Dial, page)
	}
	if out := s.run(t, "journalctl --unit=kelp --no-pager --output=cat | grep 'plugin: not found' || true"); out != "" {
		t.Errorf("containerd was stopped during requests: %s", out)
	}
	// The pod can be managed: exec works, and a deleted pod is replaced.
	s.kubectl(t, "-n", "stay", "exec", before.Name, "--", "true")
	s.kubectl(t, "-n", "stay", "delete", "pod", before.Name)
	s.awaitDeployments(t, "stay", 1, podUp)
}

// A second reboot, with another configuration of the kubelet, stops pods by their priority.
func TestPodsRestartAfterReboot(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("reboot"), "")
	s.run(t, "systemctl enable kelp")
	s.start(t)
	s.apply(t, fmt.Sprintf(appManifest, "again", "LoadBalancer", 8088))
	s.awaitDeployments(t, "again", 1, podUp)
	s.write(t, "/etc/kelp/kubelet.conf.d/priority.conf", shutdownByPriority) // used after the reboot
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, ready, "kelp is running", func(ctx context.Context) error {
		_, err := s.Run(ctx, "systemctl", "is-active", "kelp")
		return err
	})
	awaitPage(t, podUp, env.lab.Dial, "http://"+s.Address+":8088/")

	s.startPriorityPods(t)
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.checkShutdownOrder(t)
}
