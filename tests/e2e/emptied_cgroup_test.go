//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// leaveCgroup moves the test application out of the cgroup in which runc looks for its processes. With
// cgroup v1, systemctl daemon-reexec can do that.
const leaveCgroup = `cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then cd init.scope; else cd devices; fi
` + webProcesses + ` >cgroup.procs`

// A restart of kelp starts no second copy of a container whose cgroup is empty.
func TestContainerOutsideItsCgroupRunsOnce(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("moved"), "")
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "deployment", "web", "--image="+scenario.WebImage)
	s.AwaitDeployments(t, "default", 1, scenario.Ready)
	const running = "kelp crictl ps --quiet --name '^web$'"
	container := s.MustShell(t, running)
	process := s.MustShell(t, webProcesses)

	s.MustShell(t, leaveCgroup)
	s.MustShell(t, "systemctl restart kelp")
	if got := s.MustShell(t, running); container == "" || got != container {
		t.Fatalf("the runtime had the container %q, and has %q", container, got)
	}
	s.AwaitOutput(t, webProcesses, process)

	s.MustKubectl(t, "delete", "deployment", "web")
	s.AwaitOutputWithin(t, scenario.Ready, webProcesses+" | wc -l", "0")
}
