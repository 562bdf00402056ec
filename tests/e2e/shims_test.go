//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	// podsOfShims prints the number of pods of each shim, the smallest first.
	podsOfShims = "for shim in $(pgrep ^containerd-shim); do pgrep -P $shim -x pause | wc -l; done | sort -n | xargs"
	// webProcesses prints the processes of the test application, also those that have lost their shim.
	webProcesses = "pgrep -x web"
)

// Pods share shims, and come back when theirs is killed. Only kelp's own timers have slack.
func TestSharedShims(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("shims"), "profiling: true\ncontainerd: {podsPerShim: 3}\n")
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.RunBlock(t, "troubleshoot.md", "profiles", scenario.Placeholders{"NODE", s.Name})
	s.MustShell(t, "cd /root; gzip --test <cpu.pprof; zgrep -q containerd heap.pprof")
	s.AwaitOutputWithin(t, scenario.Ready, "cat /proc/"+s.PID(t)+"/timerslack_ns", "50000000")
	port := s.StartPortPod(t, "port", 8101)
	s.MustKubectl(t, "create", "deployment", "web", "--replicas=3", "--image="+scenario.WebImage)
	s.AwaitDeployments(t, "default", 1, scenario.Ready)
	s.AwaitOutput(t, podsOfShims, "2 3")
	const slack = "for pid in $(pgrep '^(containerd-shim|pause|web)$'); do cat /proc/$pid/timerslack_ns; done | sort -u"
	s.AwaitOutput(t, slack, s.MustShell(t, "cat /proc/1/timerslack_ns"))

	checkOnlyPodsOfKilledShimRestart(t, s)
	port.Check(t)
	port.Delete(t)

	before := s.MustShell(t, webProcesses)
	s.MustStopKelp(t)
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/shims.yaml", "containerd: {podsPerShim: 1}\n")
	s.MustStartKelp(t)
	s.AwaitOutput(t, "kelp kubectl exec deployment/web -- true; "+webProcesses, before)
	s.MustKubectl(t, "delete", "pods", "--selector=app=web", "--timeout=2m")
	s.AwaitOutputWithin(t, scenario.Ready, podsOfShims, "1 1 1 1")
}

// checkOnlyPodsOfKilledShimRestart kills the shim of CoreDNS, which has one of the three web pods.
func checkOnlyPodsOfKilledShimRestart(t *testing.T, s *scenario.Server) {
	t.Helper()
	before := strings.Fields(s.MustShell(t, webProcesses))
	s.MustShell(t, "kill -KILL $(ps -o ppid= -C coredns)")
	const restarts = "kelp kubectl get pods -l app=web --no-headers | awk '{print $2, $4}' | sort | xargs"
	s.AwaitOutputWithin(t, 2*scenario.Ready, restarts, "1/1 0 1/1 0 1/1 1")
	s.AwaitOutputWithin(t, scenario.Ready, podsOfShims, "2 3")
	after := strings.Fields(s.MustShell(t, webProcesses))
	started := slices.DeleteFunc(slices.Clone(after), func(pid string) bool { return slices.Contains(before, pid) })
	if len(after) != 3 || len(started) != 1 {
		t.Errorf("the processes were %v and are %v, want one replaced", before, after)
	}
}
