//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// loneReplica is a workload with one pod. It takes the kind, the name, a field of its spec, and volumes.
const loneReplica = `
apiVersion: apps/v1
kind: %[1]s
metadata: {name: %[2]s}
spec:
  %[3]s
  selector: {matchLabels: {app: %[2]s}}
  template:
    metadata: {labels: {app: %[2]s}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [replace-dies]}]}}
      containers: [{name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]
      volumes: [%[4]s]
---`

const loneReplicaClaim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// The pods prefer the node that dies, so a replacement would get it again if it still looked ready.
func TestPodsOfDeadNodeAreReplaced(t *testing.T) {
	scenario.NeedHosts(t, 3)
	s := scenario.OwnServer(t, scenario.SpecNamed("replace-main"), "")
	s.MustStartKelp(t)
	started := time.Now()
	join := func(name string) *scenario.Server {
		agent := scenario.OwnHost(t, scenario.SpecNamed(name), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
		agent.MustStartKelp(t)
		s.AwaitNode(t, name, scenario.Joined)
		return agent
	}
	const node = "replace-dies"
	dying := join(node)
	join("replace-rest")
	s.AwaitNoTaints(t, node)
	s.Apply(t, fmt.Sprintf(loneReplica, "Deployment", "stateless", "", "")+
		fmt.Sprintf(loneReplica, "StatefulSet", "stateful", "", "")+
		fmt.Sprintf(loneReplica, "Deployment", "recreate", "strategy: {type: Recreate}", "")+
		fmt.Sprintf(loneReplica, "Deployment", "claim", "", "{name: data, persistentVolumeClaim: {claimName: data}}")+loneReplicaClaim)
	s.MustKubectl(t, "expose", "deployment", "stateless", "--port=8080")
	url := "http://" + s.MustShell(t, "kelp kubectl get service stateless -o 'jsonpath={.spec.clusterIP}'") + ":8080/"
	awaitAllOnNode := func() {
		for _, app := range []string{"stateless", "stateful", "recreate", "claim"} {
			if pod := s.AwaitPod(t, "default", "app="+app, scenario.Joined); pod.Spec.NodeName != node {
				t.Fatalf("pod %s is on node %s", pod.Name, pod.Spec.NodeName)
			}
		}
	}
	awaitAllOnNode()
	pods := func(selector string) string {
		return s.MustKubectl(t, "get", "pods", "-l", selector, "-o", "jsonpath={.items[*].metadata.uid} {.items[*].metadata.deletionTimestamp}")
	}
	all, staying := pods("app"), pods("app!=stateless")

	// A cluster replaces no pods in its first minute.
	scenario.WaitUntilElapsed(t, started, 35*time.Second)
	dying.MustStopKelp(t)
	scenario.WaitUntilElapsed(t, time.Now(), 30*time.Second)
	if now := pods("app"); now != all {
		t.Fatalf("a stopped kelp changed the pods from %s to %s", all, now)
	}
	dying.MustStartKelp(t)
	dying.AwaitComponent(t, "kubelet")
	s.AwaitNoTaints(t, node)
	scenario.AwaitPage(t, scenario.Joined, s.Dial, url)

	if err := scenario.Env.Lab.Disconnect(t.Context(), dying.Host); err != nil {
		t.Fatal(err)
	}
	lost := time.Now()
	s.AwaitLog(t, scenario.Joined, "deleted pod of dead node")
	t.Logf("the pod was deleted after %s", time.Since(lost))
	hosts.Eventually(t, scenario.Joined, "the replacement serves", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_, err := hosts.Get(ctx, s.Dial, url)
		return err
	})
	t.Logf("the replacement served after %s", time.Since(lost))
	s.AwaitOutput(t, "kelp kubectl get events --field-selector reason=Failover -o name | wc -l", "1")
	s.AwaitOutput(t, `kelp kubectl get pod stateful-0 -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'`, "False")

	if err := scenario.Env.Lab.Reconnect(t.Context(), dying.Host); err != nil {
		t.Fatal(err)
	}
	s.AwaitNoTaints(t, node)
	s.MustKubectl(t, "delete", "pods", "-l", "app=stateless", "--timeout=2m")
	awaitAllOnNode()
	if now := pods("app!=stateless"); now != staying {
		t.Errorf("the pods that must not run twice changed from %s to %s", staying, now)
	}
}
