//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Objects follow the files in the manifests directory: they are created, changed and deleted with
// them.
func TestManifestsConverge(t *testing.T) {
	s := scenario.SharedServer(t)
	file := scenario.ManifestsDir + "/nested/deeper/two.yaml"
	s.MustWriteFile(t, file, scenario.ConfigMap("one", "a")+scenario.ConfigMap("two", "a"))
	s.AwaitValue(t, scenario.Soon, "one", "a")
	s.AwaitValue(t, scenario.Soon, "two", "a")

	s.MustWriteFile(t, file, scenario.ConfigMap("one", "b")+scenario.ConfigMap("two", "a"))
	s.AwaitValue(t, scenario.Soon, "one", "b")
	s.MustWriteFile(t, file, scenario.ConfigMap("one", "b")) // pruned
	s.AwaitValue(t, scenario.Soon, "two", "")
	s.AwaitValue(t, scenario.Soon, "one", "b")

	s.MustWriteFile(t, file+".skip", "")
	s.MustWriteFile(t, file, scenario.ConfigMap("one", "ignored"))
	s.MustWriteFile(t, scenario.ManifestsDir+"/after.json", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"after","namespace":"default"},"data":{"key":"json"}}`)
	s.AwaitValue(t, scenario.Soon, "after", "json") // files are processed in order, so the skipped one was, too
	s.AwaitValue(t, scenario.Soon, "one", "b")

	s.MustShell(t, "rm "+file+".skip")
	s.AwaitValue(t, scenario.Soon, "one", "ignored")
	s.MustShell(t, "rm "+file+" "+scenario.ManifestsDir+"/after.json")
	s.AwaitValue(t, scenario.Soon, "one", "")
	s.AwaitValue(t, scenario.Soon, "after", "")
}

const manifestWithData = `
apiVersion: v1
kind: Namespace
metadata: {name: with-data}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: with-data}
spec:
  selector: {matchLabels: {app: db}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: web, image: "` + scenario.WebImage + `", volumeMounts: [{name: data, mountPath: /data}]}]
---
`

// The claim is in no file, but would be deleted with its namespace, and with its StatefulSet.
func TestManifestsKeepBoundClaims(t *testing.T) {
	s := scenario.SharedServer(t)
	file, addon := scenario.ManifestsDir+"/with-data.yaml", "with-data."+s.Name+".orphaned"
	const claim = "kelp kubectl -n with-data get pvc data-db-0 -o jsonpath={.status.phase}{.metadata.deletionTimestamp}"
	s.MustWriteFile(t, file, manifestWithData+scenario.ConfigMap("beside-data", "a"))
	s.AwaitOutputWithin(t, scenario.PodUp, claim, "Bound")
	s.MustShell(t, "mv "+file+" "+file+".bak")
	s.AwaitValue(t, scenario.Soon, "beside-data", "")
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addon "+addon+" -o 'jsonpath={.status.state} {.status.objects[*].kind}'", "Orphaned Namespace StatefulSet")

	s.MustShell(t, "mv "+file+".bak "+file)
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addon "+addon+" --ignore-not-found", "")
	s.AwaitOutput(t, claim, "Bound")

	s.MustShell(t, "rm "+file)
	s.AwaitValue(t, scenario.Soon, "beside-data", "")
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addon with-data."+s.Name+" --ignore-not-found", "")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "with-data.yaml", "orphaned").Follow(t, "kelp addon delete")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl get namespace with-data --ignore-not-found", "")
	s.AwaitOutput(t, "kelp volume list --deleted with-data/data-db-0 -o name | wc -l", "1")
	s.MustShell(t, "kelp volume purge with-data/data-db-0")
}

// Files that are deleted or changed while kelp is stopped take effect at the next start. Files in a
// directory that is not mounted do not count as deleted. A file can contain custom resources and
// their definition.
func TestManifestsChangeWhileKelpIsStopped(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("manifests"), "")
	s.MustWriteFile(t, scenario.ManifestsDir+"/gone.yaml", scenario.ConfigMap("gone", "a"))
	s.MustWriteFile(t, scenario.ManifestsDir+"/changed.yaml", scenario.ConfigMap("changed", "a")+widgets)
	s.MustShell(t, "mkdir "+scenario.ManifestsDir+"/mounted && mount -t tmpfs none "+scenario.ManifestsDir+"/mounted")
	s.MustWriteFile(t, scenario.ManifestsDir+"/mounted/kept.yaml", scenario.ConfigMap("kept", "a"))
	s.MustStartKelp(t)
	s.AwaitValue(t, scenario.Soon, "gone", "a")
	s.AwaitValue(t, scenario.Soon, "changed", "a")
	hosts.Eventually(t, scenario.Soon, "the custom resource exists", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "get", "widget", "first")
		return err
	})
	// kelp can only prune objects that an Addon lists.
	s.AwaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -cE '/(gone|changed|mounted-kept)'", "3")
	s.AwaitValue(t, scenario.Soon, "kept", "a")
	s.MustStopKelp(t)
	s.MustShell(t, "umount "+scenario.ManifestsDir+"/mounted; rm "+scenario.ManifestsDir+"/gone.yaml")
	s.MustWriteFile(t, scenario.ManifestsDir+"/changed.yaml", scenario.ConfigMap("changed", "b"))
	s.MustStartKelp(t)
	s.AwaitValue(t, scenario.Soon, "gone", "")
	s.AwaitValue(t, scenario.Soon, "changed", "b")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "manifests: ", `manifests of server "manifests" no longer exist`, "kelp addon delete mounted-kept-")
	s.AwaitValue(t, scenario.Soon, "kept", "a")
}

// widgets has a custom resource before its definition: kelp applies them in the right order.
const widgets = `
apiVersion: example.test/v1
kind: Widget
metadata: {name: first}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.test}
spec:
  group: example.test
  scope: Cluster
  names: {kind: Widget, plural: widgets, singular: widget}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object}}
`

// An error in a manifest is reported with file, document and line. Other files are applied.
func TestInvalidManifestDoesNotBlockOthers(t *testing.T) {
	s := scenario.SharedServer(t)
	started := s.MustShell(t, "date +%s")
	broken := scenario.ManifestsDir + "/broken.yaml"
	s.MustWriteFile(t, broken, scenario.ConfigMap("before-broken", "a")+"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x\n---\n")
	s.MustWriteFile(t, scenario.ManifestsDir+"/healthy.yaml", scenario.ConfigMap("healthy", "a"))
	s.AwaitValue(t, scenario.Soon, "healthy", "a")
	hosts.Eventually(t, scenario.Soon, "kelp logs the error", func(ctx context.Context) error {
		log, err := s.Run(ctx, "journalctl", "-u", "kelp", "-o", "cat", "--no-pager", "--since=@"+started)
		if err != nil {
			return err
		}
		for _, line := range strings.Split(log, "\n") {
			if strings.Contains(line, "broken.yaml") && strings.Contains(line, "document 2") && strings.Contains(line, "line") {
				return nil
			}
		}
		return errors.New("no log message contains broken.yaml, document 2 and a line")
	})
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "manifests: ", "broken.yaml was not applied", "document 2", "kelp kubectl -n kube-system describe addon broken")
	s.MustWriteFile(t, broken, scenario.ConfigMap("before-broken", "repaired"))
	s.AwaitValue(t, scenario.Soon, "before-broken", "repaired")
	s.MustShell(t, "rm "+broken+" "+scenario.ManifestsDir+"/healthy.yaml")
	s.AwaitValue(t, scenario.Soon, "before-broken", "")
}

// Each manifest has an Addon object with its state.
func TestManifestsHaveAddons(t *testing.T) {
	s := scenario.SharedServer(t)
	s.MustWriteFile(t, scenario.ManifestsDir+"/seen.yaml", scenario.ConfigMap("seen", "a"))
	s.AwaitValue(t, scenario.Soon, "seen", "a")
	hosts.Eventually(t, scenario.Soon, "the file has an Addon", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "addons", "-A", "-o", "yaml")
		if err == nil && !strings.Contains(out, "seen.yaml") {
			return fmt.Errorf("no Addon contains seen.yaml:\n%s", out)
		}
		return err
	})
	if out := s.MustKubectl(t, "-n", "kube-system", "describe", "addon", "seen"); !strings.Contains(out, "seen."+s.Name) {
		t.Errorf("kubectl describe addon seen printed %q", out)
	}
	s.MustShell(t, "rm "+scenario.ManifestsDir+"/seen.yaml")
	s.AwaitValue(t, scenario.Soon, "seen", "")
}

// frozen has immutable fields with the value %[1]s and %[2]d: a Job is replaced, a PriorityClass is
// not.
const frozen = `
apiVersion: batch/v1
kind: Job
metadata: {name: frozen, namespace: frozen}
spec:
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never, command: [sh, -c, "echo %[1]s"]}]
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: frozen}
value: %[2]d
`

func TestManifestsReplaceObjects(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "frozen")
	file := scenario.ManifestsDir + "/frozen.yaml"
	defer s.MustShell(t, "rm -f "+file)
	await := func(what, want string, args ...string) {
		t.Helper()
		hosts.Eventually(t, scenario.PodUp, what, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, args...)
			if err == nil && out != want {
				return fmt.Errorf("got %q, want %q", out, want)
			}
			return err
		})
	}
	job := []string{"-n", "frozen", "get", "job", "frozen", "-o", "jsonpath={.spec.template.spec.containers[0].command[2]} {.status.succeeded}"}
	class := []string{"get", "priorityclass", "frozen", "-o", "jsonpath={.value}"}
	s.MustWriteFile(t, file, fmt.Sprintf(frozen, "old", 1))
	await("the job is complete", "echo old 1", job...)
	s.MustWriteFile(t, file, fmt.Sprintf(frozen, "new", 2))
	await("the job was replaced, and is complete again", "echo new 1", job...)
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "manifests: frozen.yaml was not applied", "PriorityClass.scheduling.k8s.io frozen: value: ", "kelp kubectl delete priorityclass frozen")
	await("the other object was kept", "1", class...)
	s.MustKubectl(t, "delete", "priorityclass", "frozen")
	await("the other object is created after it was deleted", "2", class...)
}
