//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// limitHost gives a host 3000 processes and 2 GiB, as a container can have.
const limitHost = `cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then echo 3000 >pids.max; echo 2G >memory.max; exit; fi
echo 3000 >pids/pids.max; echo 2G >memory/memory.limit_in_bytes`

// greedyPods keeps starting processes.
const greedyPods = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: greedy}
spec:
  selector: {matchLabels: {app: greedy}}
  template:
    metadata: {labels: {app: greedy}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: c
        image: kelp.local/busybox:v1.35.0
        command: [sh, -c, "sh -c 'while :; do sleep 900 & done'; exec sleep 900"]
`

func TestGreedyPodsLeaveProcessesForOthers(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("greedy"), "")
	if _, err := s.Shell(t.Context(), limitHost); err != nil {
		t.Skip("the host cannot limit its own cgroup:", err)
	}
	s.MustStartKelp(t)
	s.AwaitOutput(t, "kelp kubectl get node greedy -o jsonpath={.status.capacity.memory}", "2Gi")
	s.AwaitOutput(t, `kelp status | grep -cE ' 2(\.0)? ?Gi'`, "1")
	s.AwaitOutput(t, `kelp check | grep -cE ' 2(\.0)? ?GiB? of memory'`, "1")

	s.Apply(t, greedyPods)
	s.AwaitDiagnosis(t, 2*scenario.PodUp, "problem", "Deployment default/greedy is at or near its limit of processes", "the limit of the pod is 1500")

	s.MustKubectl(t, "scale", "deployment/greedy", "--replicas=2")
	s.AwaitDiagnosis(t, 2*scenario.PodUp, "problem", "node greedy ran out of processes: Deployment default/greedy used the most", "kelp has stopped")
	s.MustKubectl(t, "run", "good", "--image=kelp.local/busybox:v1.35.0", "--", "sleep", "900")
	s.AwaitOutputWithin(t, 2*scenario.PodUp, "kelp kubectl exec good -- sh -c 'for i in $(seq 20); do sleep 1 & done; wait; echo done'", "done")
}
