//go:build e2e

package e2e

import (
	"fmt"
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
	webRestarts  = "kelp kubectl get pods -l app=web --no-headers | awk '{print $2, $4}' | sort | xargs"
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
	s.MustShell(t, "nft flush chain ip cni_hostport hostports")
	port.Check(t)
	s.MustShell(t, "systemctl stop kelp; nft flush table ip cni_hostport; systemctl start kelp")
	port.Check(t)
	const rules = "nft --handle list chain ip cni_hostport hostports"
	intact := s.MustShell(t, rules)

	before := s.MustShell(t, webProcesses)
	s.MustStopKelp(t)
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/shims.yaml", "containerd: {podsPerShim: 1}\n")
	s.MustStartKelp(t)
	s.AwaitOutput(t, "kelp kubectl exec deployment/web -- true; "+webProcesses, before)
	s.AwaitOutput(t, rules, intact)
	port.Delete(t)
	s.MustKubectl(t, "delete", "pods", "--selector=app=web", "--timeout=2m")
	s.AwaitOutputWithin(t, scenario.Ready, podsOfShims, "1 1 1 1")

	s.AwaitDeployments(t, "default", 1, scenario.Ready)
	stopped := s.MustShell(t, "ps -o ppid= -C web | head -1")
	s.MustShell(t, "kill -STOP "+stopped+"; systemctl restart kelp; test ! -e /proc/"+stopped)
	s.AwaitOutputWithin(t, scenario.Ready, webRestarts, "1/1 0 1/1 0 1/1 1")
}

// checkOnlyPodsOfKilledShimRestart stops and then kills the shim of CoreDNS, which has one of the three
// web pods.
func checkOnlyPodsOfKilledShimRestart(t *testing.T, s *scenario.Server) {
	t.Helper()
	before := strings.Fields(s.MustShell(t, webProcesses))
	shim := s.MustShell(t, "ps -o ppid= -C coredns")
	s.MustShell(t, "kill -STOP "+shim)
	const problem = "kelp status | grep 'process ID %s does not respond.*default/port' | wc -l"
	s.AwaitOutputWithin(t, 2*scenario.Ready, fmt.Sprintf(problem, shim), "1")
	s.MustShell(t, "kill -KILL "+shim)
	s.AwaitOutputWithin(t, scenario.Ready, fmt.Sprintf(problem, shim), "0")
	s.AwaitOutputWithin(t, 2*scenario.Ready, webRestarts, "1/1 0 1/1 0 1/1 1")
	s.AwaitOutputWithin(t, scenario.Ready, podsOfShims, "2 3")
	after := strings.Fields(s.MustShell(t, webProcesses))
	started := slices.DeleteFunc(slices.Clone(after), func(pid string) bool { return slices.Contains(before, pid) })
	if len(after) != 3 || len(started) != 1 {
		t.Errorf("the processes were %v and are %v, want one replaced", before, after)
	}
}
