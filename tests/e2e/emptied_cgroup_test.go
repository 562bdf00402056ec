//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// leaveCgroup moves the test application out of the cgroup in which runc looks for its processes. kelp does
// not move it back, because a privileged container can have gone there on purpose.
const leaveCgroup = `cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then cd init.scope; else mkdir devices/other; cd devices/other; fi
` + webProcesses + ` >cgroup.procs`

// A restart of kelp starts no second copy of a container whose cgroup is empty.
func TestContainerOutsideItsCgroupRunsOnce(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("moved"), "")
	s.MustStartKelp(t)
	s.MustKubectl(t, "run", "web", "--privileged", "--image="+scenario.WebImage)
	s.AwaitPodNamed(t, "default", "web", scenario.Ready)
	const running = "kelp crictl ps --quiet --name '^web$'"
	container := s.MustShell(t, running)
	process := s.MustShell(t, webProcesses)

	s.MustShell(t, leaveCgroup)
	s.MustShell(t, "systemctl restart kelp")
	if got := s.MustShell(t, running); container == "" || got != container {
		t.Fatalf("the runtime had the container %q, and has %q", container, got)
	}
	s.AwaitOutput(t, webProcesses, process)

	s.MustKubectl(t, "delete", "pod", "web")
	s.AwaitOutputWithin(t, scenario.Ready, webProcesses+" | wc -l", "0")
}
