package controlplane_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// immutable is a manifest whose objects have immutable fields with the value %[1]s. No node can run
// the pod of the Job, so it needs no kubelet to be deleted.
const immutable = `
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: default}
spec:
  template:
    spec: {restartPolicy: Never, nodeSelector: {example.test/none: ""}, containers: [{name: c, image: "example.test/%[1]s"}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: readers, namespace: default}
subjects: [{kind: User, name: reader, apiGroup: rbac.authorization.k8s.io}]
roleRef: {kind: ClusterRole, name: %[1]s, apiGroup: rbac.authorization.k8s.io}
`

const storageClass = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: example.test/%s
`

const editedService = `
apiVersion: v1
kind: Service
metadata: {name: edited, namespace: default, labels: {release: %s}}
spec: {clusterIP: None, ports: [{name: http, port: 80}]}
`

// immutableFieldsChange changes immutable fields in manifests: kelp replaces Jobs and bindings, and
// a StorageClass after the user has deleted it. It also resets the changed port of a Service.
func immutableFieldsChange(t testing.TB, p *plane, cfg config.Config) {
	t.Helper()
	cfg.Components.Disable = []string{"coredns", "gateway", "metrics-server", "local-storage", "runtimes"}
	packaged, own := manifests.NewPackaged(cfg, cfg.Kubeconfig.Path), manifests.New(cfg, cfg.Kubeconfig.Path)
	p.start("packaged-components", packaged.Run)
	p.start("manifests", own.Run)
	p.ready("packaged-components", packaged.Ready)
	p.ready("manifests", own.Ready)
	client := must(dynamic.NewForConfig(must(clientcmd.BuildConfigFromFlags("", cfg.Kubeconfig.Path))(t)))(t)
	write := func(name, text, value string) {
		if err := os.WriteFile(filepath.Join(cfg.Paths().Manifests, name), []byte(fmt.Sprintf(text, value)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	jobs := client.Resource(schema.GroupVersionResource{Group: "batch", Version: "v1", Resource: "jobs"}).Namespace("default")
	bindings := client.Resource(schema.GroupVersionResource{Group: "rbac.authorization.k8s.io", Version: "v1", Resource: "rolebindings"}).Namespace("default")
	classes := client.Resource(schema.GroupVersionResource{Group: "storage.k8s.io", Version: "v1", Resource: "storageclasses"})
	addons := client.Resource(schema.GroupVersionResource{Group: "kelp.io", Version: "v1", Resource: "addons"}).Namespace("kube-system")
	// await returns an object whose text contains a value, and that is not being deleted.
	await := func(r dynamic.ResourceInterface, name, want string) *unstructured.Unstructured {
		t.Helper()
		var found *unstructured.Unstructured
		if err := poll.Until(p.ctx, time.Minute, func(ctx context.Context) (err error) {
			if found, err = r.Get(ctx, name, metav1.GetOptions{}); err != nil {
				return err
			}
			if text, _ := found.MarshalJSON(); !strings.Contains(string(text), want) || found.GetDeletionTimestamp() != nil {
				return errors.New(string(text))
			}
			return nil
		}); err != nil {
			t.Fatalf("%s does not contain %s: %v", name, want, err)
		}
		return found
	}
	write("app.yaml", immutable, "view")
	write("storage.yaml", storageClass, "old")
	job, binding := await(jobs, "migrate", "example.test/view"), await(bindings, "readers", `"name":"view"`)
	await(classes, "fast", "example.test/old")

	write("app.yaml", immutable, "edit")
	write("storage.yaml", storageClass, "new")
	if now := await(jobs, "migrate", "example.test/edit"); now.GetUID() == job.GetUID() {
		t.Error("the Job was not replaced")
	}
	if now := await(bindings, "readers", `"name":"edit"`); now.GetUID() == binding.GetUID() {
		t.Error("the RoleBinding was not replaced")
	}
	await(addons, "app.test", `"state":"Applied"`)
	addon := await(addons, "storage.test", "kelp kubectl delete storageclass fast")
	if message, _, _ := unstructured.NestedString(addon.Object, "status", "message"); !strings.Contains(message, "provisioner: ") || strings.Contains(message, "\n") || len(message) > 300 {
		t.Errorf("the message about the StorageClass is %q", message)
	}
	await(classes, "fast", "example.test/old")
	if err := classes.Delete(p.ctx, "fast", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	await(classes, "fast", "example.test/new")
	await(addons, "storage.test", `"state":"Applied"`)

	// Server-side apply alone would keep the changed port, and then reject the second port with its name.
	services := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "services"}).Namespace("default")
	write("service.yaml", editedService, "old")
	await(services, "edited", `"release":"old"`)
	const changePort = `[{"op": "replace", "path": "/spec/ports/0/port", "value": 81}]`
	must(services.Patch(p.ctx, "edited", types.JSONPatchType, []byte(changePort), metav1.PatchOptions{}))(t)
	write("service.yaml", editedService, "new")
	ports, _, _ := unstructured.NestedSlice(await(services, "edited", `"release":"new"`).Object, "spec", "ports")
	if len(ports) != 1 || !strings.Contains(fmt.Sprint(ports), "port:80") {
		t.Errorf("the Service has the ports %v", ports)
	}
	await(addons, "service.test", `"state":"Applied"`)
}
