//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// twoProcessPod has a second process that does not end with the first one.
const twoProcessPod = `
apiVersion: v1
kind: Pod
metadata: {name: limited}
spec:
  shareProcessNamespace: true
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, "(sleep 7002 &); exec sleep 7001"]
    resources: {limits: {memory: 64Mi}}
`

// moveToRoot returns a script that moves the processes with a command line out of all cgroups with limits.
func moveToRoot(pattern string) string {
	return `cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then roots=init.scope; else roots='cpu devices freezer memory pids'; fi
for pid in $(pgrep -fx '` + pattern + `'); do for root in $roots; do echo $pid >$root/cgroup.procs; done; done
`
}

// Processes that another program has moved return to their cgroups. A container without a cgroup is replaced.
func TestContainersGetTheirLimitsBack(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("limits"), "disable: [helm, metrics-server, coredns]\n")
	s.MustStartKelp(t)
	s.Apply(t, twoProcessPod)
	s.AwaitPodNamed(t, "default", "limited", scenario.Ready)
	const count = "pgrep -fx 'sleep 700.' | wc -l"
	const cgroups = "for pid in $(pgrep -fx 'sleep 700.'); do echo $pid; cat /proc/$pid/cgroup; done"
	s.AwaitOutput(t, count, "2")
	before := s.MustShell(t, cgroups)

	s.MustShell(t, "systemctl daemon-reexec; systemctl daemon-reload")
	s.AwaitOutputWithin(t, scenario.Ready, cgroups, before)
	s.MustShell(t, moveToRoot("sleep 7002"))
	s.AwaitOutputWithin(t, scenario.Ready, cgroups, before)
	s.AwaitEvent(t, "default", "limited", "LimitsRestored")

	s.MustStopKelp(t)
	s.MustShell(t, moveToRoot("sleep 7001"))
	s.MustStartKelp(t)
	if now := s.MustShell(t, cgroups); now != before {
		t.Fatalf("after a start of kelp, the processes are\n%s\nwant\n%s", now, before)
	}

	id := s.MustShell(t, "kelp crictl ps --quiet --name '^main$'")
	s.MustStopKelp(t)
	s.MustShell(t, moveToRoot("sleep 700.")+"[ -e cgroup.controllers ] || for root in $roots; do rmdir $root/kubepods/*/*/"+id+"; done")
	s.MustStartKelp(t)
	s.AwaitEvent(t, "default", "limited", "LimitsLost")
	s.MustKubectl(t, "wait", "--timeout=90s", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1", "pod/limited")
	s.AwaitOutput(t, "pgrep -fx 'sleep 7001' >/dev/null; "+count, "2")
	s.AwaitNoFinding(t, "warning", "without its limits")
}
