//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// After systemctl stop, pods keep running and are reachable. The next start manages them again.
func TestPodsKeepRunningWhileKelpIsStopped(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("restart"), "")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "stay", "LoadBalancer", 8088))
	before := s.AwaitPod(t, "stay", "app=web", scenario.PodUp)
	s.AwaitDeployments(t, "stay", 1, scenario.PodUp)
	page := "http://" + s.Address + ":8088/"
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, page)

	// On a busy machine, a component can miss its deadline to stop. One that hangs misses it each time.
	for clean, late := 0, 0; clean < 2; {
		s.MustStopKelp(t)
		if result := s.MustShell(t, "systemctl show --property=Result --value kelp"); result == "success" {
			clean++
		} else if late++; late > 3 || strings.Count(s.Log(t), "error: not stopped after") != late {
			t.Fatalf("systemctl stop had the result %q, want success", result)
		}
		if _, err := scenario.Env.Lab.Dial(t.Context(), "tcp", s.Address+":6443"); err == nil {
			t.Error("the API port is open after kelp has stopped")
		}
		scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, page)
		t.Logf("restart took %s", s.MustStartKelp(t).Round(time.Millisecond))
		after := s.AwaitPodNamed(t, "stay", before.Name, scenario.Soon)
		if scenario.PodIdentity(before) != scenario.PodIdentity(after) {
			t.Errorf("the pod was restarted: it was %s and is %s", scenario.PodIdentity(before), scenario.PodIdentity(after))
		}
		scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, page)
	}
	if out := s.MustShell(t, `log=$(journalctl --quiet --unit=kelp --no-pager --output=cat); test -n "$log"; printf %s "$log" | grep 'plugin: not found' || test $? = 1`); out != "" {
		t.Errorf("containerd was stopped during requests: %s", out)
	}
	// The pod can be managed: exec works, and a deleted pod is replaced.
	s.MustKubectl(t, "-n", "stay", "exec", before.Name, "--", "true")
	s.MustKubectl(t, "-n", "stay", "delete", "pod", before.Name)
	s.AwaitDeployments(t, "stay", 1, scenario.PodUp)
}

// A second reboot, with another configuration of the kubelet, stops pods by their priority.
func TestPodsRestartAfterReboot(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("reboot"), "")
	s.MustShell(t, "systemctl enable kelp")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "again", "LoadBalancer", 8088))
	s.AwaitDeployments(t, "again", 1, scenario.PodUp)
	s.MustWriteFile(t, "/etc/kelp/kubelet.conf.d/priority.conf", shutdownByPriority) // used after the reboot
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, scenario.Ready, "kelp is running", func(ctx context.Context) error {
		_, err := s.Run(ctx, "systemctl", "is-active", "kelp")
		return err
	})
	scenario.AwaitPage(t, scenario.PodUp, scenario.Env.Lab.Dial, "http://"+s.Address+":8088/")

	startPriorityPods(t, s)
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	checkShutdownOrder(t, s)
}
