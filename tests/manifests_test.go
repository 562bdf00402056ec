//go:build e2e

package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

func configMap(name, value string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: default}\ndata: {key: %q}\n---\n", name, value)
}

func (s *server) write(t *testing.T, path, text string) {
	t.Helper()
	if err := s.WriteFile(t.Context(), path, text); err != nil {
		t.Fatal(err)
	}
}

// awaitValue waits until a ConfigMap has a value, or does not exist if want is "".
func (s *server) awaitValue(t *testing.T, limit time.Duration, name, want string) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("ConfigMap %s has the value %q", name, want), func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "configmap", name, "--ignore-not-found", "-o", "jsonpath={.data.key}")
		if err == nil && out != want {
			return fmt.Errorf("it has %q", out)
		}
		return err
	})
}

// Objects follow the files in the manifests directory: they are created, changed and deleted with
// them.
func TestManifestsConverge(t *testing.T) {
	s := sharedServer(t)
	file := manifestsDir + "/nested/deeper/two.yaml"
	s.write(t, file, configMap("one", "a")+configMap("two", "a"))
	s.awaitValue(t, soon, "one", "a")
	s.awaitValue(t, soon, "two", "a")

	s.write(t, file, configMap("one", "b")+configMap("two", "a"))
	s.awaitValue(t, soon, "one", "b")
	s.write(t, file, configMap("one", "b")) // pruned
	s.awaitValue(t, soon, "two", "")
	s.awaitValue(t, soon, "one", "b")

	s.write(t, file+".skip", "")
	s.write(t, file, configMap("one", "ignored"))
	s.write(t, manifestsDir+"/after.json", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"after","namespace":"default"},"data":{"key":"json"}}`)
	s.awaitValue(t, soon, "after", "json") // files are processed in order, so the skipped one was, too
	s.awaitValue(t, soon, "one", "b")

	s.run(t, "rm "+file+".skip")
	s.awaitValue(t, soon, "one", "ignored")
	s.run(t, "rm "+file+" "+manifestsDir+"/after.json")
	s.awaitValue(t, soon, "one", "")
	s.awaitValue(t, soon, "after", "")
}

// Files that are deleted or changed while kelp is stopped take effect at the next start. Files in a
// directory that is not mounted do not count as deleted. A file can contain custom resources and
// their definition.
func TestManifestsChangeWhileKelpIsStopped(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("manifests"), "")
	s.write(t, manifestsDir+"/gone.yaml", configMap("gone", "a"))
	s.write(t, manifestsDir+"/changed.yaml", configMap("changed", "a")+widgets)
	s.run(t, "mkdir "+manifestsDir+"/mounted && mount -t tmpfs none "+manifestsDir+"/mounted")
	s.write(t, manifestsDir+"/mounted/kept.yaml", configMap("kept", "a"))
	s.start(t)
	s.awaitValue(t, soon, "gone", "a")
	s.awaitValue(t, soon, "changed", "a")
	hosts.Eventually(t, soon, "the custom resource exists", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "get", "widget", "first")
		return err
	})
	// kelp can only prune objects that an Addon lists.
	s.awaitOutput(t, "kelp kubectl -n kube-system get addons -o name | grep -cE '/(gone|changed|mounted-kept)'", "3")
	s.awaitValue(t, soon, "kept", "a")
	s.stopKelp(t)
	s.run(t, "umount "+manifestsDir+"/mounted; rm "+manifestsDir+"/gone.yaml")
	s.write(t, manifestsDir+"/changed.yaml", configMap("changed", "b"))
	s.start(t)
	s.awaitValue(t, soon, "gone", "")
	s.awaitValue(t, soon, "changed", "b")
	s.awaitDiagnosis(t, soon, "warning", "manifests: ", `manifests of server "manifests" no longer exist`, "kelp addon delete mounted-kept-")
	s.awaitValue(t, soon, "kept", "a")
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
	s := sharedServer(t)
	started := s.run(t, "date +%s")
	broken := manifestsDir + "/broken.yaml"
	s.write(t, broken, configMap("before-broken", "a")+"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x\n---\n")
	s.write(t, manifestsDir+"/healthy.yaml", configMap("healthy", "a"))
	s.awaitValue(t, soon, "healthy", "a")
	hosts.Eventually(t, soon, "kelp logs the error", func(ctx context.Context) error {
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
	s.awaitDiagnosis(t, soon, "problem", "manifests: ", "broken.yaml was not applied", "document 2", "kelp kubectl -n kube-system describe addon broken")
	s.write(t, broken, configMap("before-broken", "repaired"))
	s.awaitValue(t, soon, "before-broken", "repaired")
	s.run(t, "rm "+broken+" "+manifestsDir+"/healthy.yaml")
	s.awaitValue(t, soon, "before-broken", "")
}

// Each manifest has an Addon object with its state.
func TestManifestsHaveAddons(t *testing.T) {
	s := sharedServer(t)
	s.write(t, manifestsDir+"/seen.yaml", configMap("seen", "a"))
	s.awaitValue(t, soon, "seen", "a")
	hosts.Eventually(t, soon, "the file has an Addon", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "addons", "-A", "-o", "yaml")
		if err == nil && !strings.Contains(out, "seen.yaml") {
			return fmt.Errorf("no Addon contains seen.yaml:\n%s", out)
		}
		return err
	})
	if out := s.kubectl(t, "-n", "kube-system", "describe", "addon", "seen"); !strings.Contains(out, "seen."+s.Name) {
		t.Errorf("kubectl describe addon seen printed %q", out)
	}
	s.run(t, "rm "+manifestsDir+"/seen.yaml")
	s.awaitValue(t, soon, "seen", "")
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
      containers: [{name: c, image: ` + webImage + `, imagePullPolicy: Never, command: [sh, -c, "echo %[1]s"]}]
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: frozen}
value: %[2]d
`

func TestManifestsReplaceObjects(t *testing.T) {
	s := sharedServer(t)
	s.namespace(t, "frozen")
	file := manifestsDir + "/frozen.yaml"
	defer s.run(t, "rm -f "+file)
	await := func(what, want string, args ...string) {
		t.Helper()
		hosts.Eventually(t, podUp, what, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, args...)
			if err == nil && out != want {
				return fmt.Errorf("got %q, want %q", out, want)
			}
			return err
		})
	}
	job := []string{"-n", "frozen", "get", "job", "frozen", "-o", "jsonpath={.spec.template.spec.containers[0].command[2]} {.status.succeeded}"}
	class := []string{"get", "priorityclass", "frozen", "-o", "jsonpath={.value}"}
	s.write(t, file, fmt.Sprintf(frozen, "old", 1))
	await("the job is complete", "echo old 1", job...)
	s.write(t, file, fmt.Sprintf(frozen, "new", 2))
	await("the job was replaced, and is complete again", "echo new 1", job...)
	s.awaitDiagnosis(t, soon, "problem", "manifests: frozen.yaml was not applied", "PriorityClass.scheduling.k8s.io frozen: value: ", "kelp kubectl delete priorityclass frozen")
	await("the other object was kept", "1", class...)
	s.kubectl(t, "delete", "priorityclass", "frozen")
	await("the other object is created after it was deleted", "2", class...)
}
