//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// claimNamed takes the name of a claim.
const claimNamed = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %[1]s}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---`

// slowWriter keeps appending its name to a journal. After SIGTERM, it goes on until the test releases it.
var slowWriter = fmt.Sprintf(claimNamed, "journal") + `
apiVersion: apps/v1
kind: Deployment
metadata: {name: writer}
spec:
  selector: {matchLabels: {app: writer}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      terminationGracePeriodSeconds: 600
      volumes: [{name: v, persistentVolumeClaim: {claimName: journal}}, {name: tmp, emptyDir: {}}]
      containers:
      - name: c
        image: ` + scenario.WebImage + `
        command: [sh, -c, 'trap "stop=1" TERM; until [ "$stop" ] && [ -e /tmp/released ]; do hostname >>/data/journal; sleep 0.2; done']
        volumeMounts: [{name: v, mountPath: /data, subPath: app}, {name: tmp, mountPath: /tmp}]
`

const journalReader = `
apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: v, persistentVolumeClaim: {claimName: journal, readOnly: true}}]
  containers: [{name: c, image: ` + scenario.WebImage + `, command: [sleep, "9999"], volumeMounts: [{name: v, mountPath: /data}]}]
`

const delayedDeletion = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: delayed-deletion}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}]}
  validations: [{expression: "request.namespace != 'one-writer' || !request.userInfo.username.endsWith('replicaset-controller') && !request.dryRun"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: delayed-deletion}
spec: {policyName: delayed-deletion, validationActions: [Deny]}
`

// writerTest replaces the pod of slowWriter.
type writerTest struct {
	*scenario.Server
	namespace string
	pods      []string // in the order of their creation
}

func startWriter(t *testing.T, s *scenario.Server) *writerTest {
	t.Helper()
	w := &writerTest{Server: s, namespace: s.Namespace(t, "one-writer")}
	s.MustKubectlInput(t, slowWriter, "-n", w.namespace, "apply", "-f", "-")
	w.awaitWrites(t, w.awaitNewPod(t))
	t.Cleanup(func() {
		_, _ = s.Kubectl(scenario.ContextOf(t), "-n", w.namespace, "exec", w.current(), "--", "touch", "/tmp/released") // its grace period ends it, too
	})
	return w
}

func (w *writerTest) current() string { return w.pods[len(w.pods)-1] }

func (w *writerTest) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return w.MustKubectl(t, append([]string{"-n", w.namespace}, args...)...)
}

func (w *writerTest) awaitNewPod(t *testing.T) string {
	t.Helper()
	hosts.Eventually(t, scenario.PodUp, "the writer has a new pod", func(ctx context.Context) error {
		out, err := w.Kubectl(ctx, "-n", w.namespace, "get", "pods", "-l", "app=writer", "-o", "jsonpath={.items[*].metadata.name}")
		for pod := range strings.FieldsSeq(out) {
			if err == nil && !slices.Contains(w.pods, pod) {
				w.pods = append(w.pods, pod)
				return nil
			}
		}
		return fmt.Errorf("got %q, %v", out, err)
	})
	return w.current()
}

func (w *writerTest) awaitWrites(t *testing.T, pod string) {
	t.Helper()
	w.AwaitOutputWithin(t, scenario.VolumesBack, fmt.Sprintf("kelp kubectl -n %s exec %s -- grep -m1 %[2]s /data/journal || true", w.namespace, pod), pod)
}

// replace causes a new pod, and waits until that says that it waits for the old one. It returns a function that
// lets the old pod end, and checks that no two pods have ever written at the same time.
func (w *writerTest) replace(t *testing.T, args ...string) (release func()) {
	t.Helper()
	old := w.current()
	w.kubectl(t, args...)
	next := w.awaitNewPod(t)
	w.AwaitEvent(t, w.namespace, next, "waiting for pod "+old+" to stop")
	return func() {
		t.Helper()
		w.AwaitOutput(t, fmt.Sprintf("kelp kubectl -n %s get pod %s -o jsonpath={.status.phase}", w.namespace, next), "Pending")
		_, _ = w.Kubectl(t.Context(), "-n", w.namespace, "exec", old, "--", "touch", "/tmp/released") // the command can end with the container
		w.checkJournal(t)
	}
}

// rename applies a manifest with a new workload, and deletes the old workload when the new pod has reached its node.
func (w *writerTest) rename(t *testing.T, workload, manifest string) {
	t.Helper()
	old := w.current()
	w.MustKubectlInput(t, manifest, "-n", w.namespace, "apply", "-f", "-")
	w.AwaitEvent(t, w.namespace, w.awaitNewPod(t), "in case pod "+old+" is being replaced")
	w.kubectl(t, "delete", workload)
	w.AwaitEvent(t, w.namespace, w.current(), "waiting for pod "+old+" to stop")
	_, _ = w.Kubectl(t.Context(), "-n", w.namespace, "exec", old, "--", "touch", "/tmp/released") // the command can end with the container
	w.checkJournal(t)
}

func (w *writerTest) checkJournal(t *testing.T) {
	t.Helper()
	w.awaitWrites(t, w.current())
	if got := strings.Fields(w.kubectl(t, "exec", w.current(), "--", "uniq", "/data/journal")); !slices.Equal(got, w.pods) {
		t.Fatalf("the journal has the writers %q, want %q", got, w.pods)
	}
}

func TestPodWaitsForThePreviousWriter(t *testing.T) {
	s := scenario.SharedServer(t)
	w := startWriter(t, s)

	t.Log("an update whose deletion is delayed")
	s.Apply(t, delayedDeletion)
	removePolicy := []string{"delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", "delayed-deletion", "--ignore-not-found"}
	t.Cleanup(func() { _, _ = s.Kubectl(scenario.ContextOf(t), removePolicy...) }) // it concerns only this namespace
	old := w.current()
	s.AwaitOutput(t, "kelp kubectl -n one-writer delete pod "+old+" --dry-run=server 2>&1 | grep -o 'denied request' || true", "denied request")
	release := w.replace(t, "rollout", "restart", "deployment/writer")
	if deleted := w.kubectl(t, "get", "pod", old, "-o", "jsonpath={.metadata.deletionTimestamp}"); deleted != "" {
		t.Fatalf("the policy has not delayed the deletion of %s", old)
	}
	s.MustKubectl(t, removePolicy...)
	w.kubectl(t, "delete", "pod", old, "--wait=false") // the ReplicaSet would wait for its back-off
	release()

	t.Log("a deletion, during which a pod that only reads starts")
	old = w.current()
	release = w.replace(t, "delete", "pod", old, "--wait=false")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp status | tr -s ' \n' ' ' | grep -o 'waits for the previous pod' | sort -u", "waits for the previous pod")
	s.MustKubectlInput(t, journalReader, "-n", w.namespace, "apply", "-f", "-")
	s.AwaitPodNamed(t, w.namespace, "reader", scenario.VolumesBack)
	release()

	t.Log("a forced deletion")
	w.kubectl(t, "delete", "pod", w.current(), "--wait=false", "--grace-period=8")
	w.kubectl(t, "delete", "pod", w.current(), "--force", "--ignore-not-found")
	w.awaitNewPod(t)
	w.checkJournal(t)

	t.Log("a rename that creates the new workload first, and one back")
	w.rename(t, "deployment/writer", strings.Replace(slowWriter, "kind: Deployment", "kind: StatefulSet", 1))
	w.rename(t, "statefulset/writer", slowWriter)

	t.Log("a Deployment that opts out")
	old = w.current()
	w.kubectl(t, "patch", "deployment/writer", "-p", `{"spec": {"strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}}`)
	w.kubectl(t, "set", "env", "deployment/writer", "SURGE=1")
	w.awaitWrites(t, w.awaitNewPod(t))
	_, _ = w.Kubectl(t.Context(), "-n", w.namespace, "exec", old, "--", "touch", "/tmp/released") // the command can end with the container
}
