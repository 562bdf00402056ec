//go:build e2e && release

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// resourcesOfPods counts what pods hold. The kubelet keeps the last dead container of a pod and its sandbox, and
// removes the older containers and sandboxes once a minute.
const resourcesOfPods = `echo addresses $(find /run/kelp /var/lib/cni /var/lib/kelp/agent/cni -type f -name '10.*' 2>/dev/null | wc -l)
echo interfaces $(ip -o link show type veth | grep -c ': kelp')
echo namespaces $(ls /run/netns | wc -l)
echo mounts $(grep -c -e /run/kelp -e /var/lib/kubelet /proc/mounts)
echo sandboxes $(kelp crictl pods -q | wc -l)
echo containers $(kelp ctr containers list -q | wc -l)
echo snapshots $(kelp ctr snapshots list | wc -l)
echo results $(ls /var/lib/cni/results | wc -l)`

// After twenty reboots, pods hold as many addresses, mounts and sandboxes as after the first reboot.
func TestRebootsLeakNothing(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := startWithCrun(t, "reboots")
	s.Apply(t, runcClass+"---\n"+fmt.Sprintf(recordingPod, "first", "")+"---\n"+fmt.Sprintf(recordingPod, "second", "runtimeClassName: runc"))
	record := "start,"
	awaitPods := func() {
		awaitRecord(t, s, "first", record)
		awaitRecord(t, s, "second", record)
		awaitRuntime(t, s, "coredns", "crun")
	}
	awaitPods()
	var afterFirst string
	for i := range 20 {
		rebootWithKelp(t, s)
		record += "hook,start,"
		awaitPods()
		if i == 0 {
			afterFirst = s.MustShell(t, resourcesOfPods)
		}
	}
	t.Log(afterFirst)
	s.AwaitOutputWithin(t, 3*scenario.Ready, resourcesOfPods, afterFirst)
}
