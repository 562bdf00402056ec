package manifests

import (
	"errors"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

const dnsManifest = `# Comment
apiVersion: v1
kind: ServiceAccount
metadata: {name: dns, namespace: kube-system}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dns, namespace: kube-system, labels: {app: dns}}
spec:
  replicas: 1
  template:
    spec:
      tolerations: [{key: a}]
      containers:
        - {name: dns, image: dns:1, env: [{name: A, value: "1"}, {name: B, value: "2"}]}
---
apiVersion: example.test/v1
kind: Zone
metadata: {name: local, namespace: kube-system}
spec: {hosts: [a, b], ttl: 5}
`

func TestPatchesAreMergedByKind(t *testing.T) {
	t.Parallel()
	f := patched(newFile("dns.yaml", []byte(dnsManifest)), `
apiVersion: apps/v1
kind: Deployment
metadata: {name: dns}
spec:
  replicas: 3
  template:
    spec:
      tolerations: null
      priorityClassName: high
      containers:
        - name: dns
          env: [{name: A, value: "9"}, {name: B, $patch: delete}]
          resources: {limits: {memory: 300Mi}}
---
apiVersion: example.test/v1
kind: Zone
metadata: {name: local, namespace: kube-system}
spec: {hosts: [c], ttl: null}
`)
	docs, err := Parse(f.Path, f.Data)
	if f.Err != nil || err != nil || !f.Patched || len(docs) != 3 {
		t.Fatalf("%d documents, %v, %v", len(docs), f.Err, err)
	}
	want := map[string]string{
		"Deployment": `{"replicas":3,"template":{"spec":{"containers":[{"env":[{"name":"A","value":"9"}],"image":"dns:1","name":"dns","resources":{"limits":{"memory":"300Mi"}}}],"priorityClassName":"high"}}}`,
		"Zone":       `{"hosts":["c"]}`,
	}
	for _, d := range docs {
		o := d.Object
		if want[o.GetKind()] == "" {
			continue
		}
		spec, _, _ := unstructured.NestedMap(o.Object, "spec")
		text, err := (&unstructured.Unstructured{Object: map[string]any{"kind": "x", "spec": spec}}).MarshalJSON()
		if err != nil || !strings.Contains(string(text), want[o.GetKind()]) {
			t.Errorf("%s: %s, %v, want %s", o.GetKind(), text, err, want[o.GetKind()])
		}
		if fields := o.GetAnnotations()[fieldowner.PatchedFields]; o.GetKind() == "Deployment" && fields != "spec.replicas spec.template.spec.containers.dns.resources.limits.memory spec.template.spec.tolerations" {
			t.Errorf("the patched fields are %q", fields)
		}
	}
}

func TestPatchesMustMatchAnObject(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"{apiVersion: apps/v1, kind: Deployment, metadata: {name: dsn}}":                                                       "document 1, line 1: the component has no Deployment.apps dsn; it has ServiceAccount kube-system/dns, Deployment.apps kube-system/dns",
		"{apiVersion: apps/v1, kind: Deployment, metadata: {name: dns, namespace: default}}":                                   "has no Deployment.apps default/dns",
		"---\nkind: Deployment\nmetadata: {name: dns}":                                                                         "key dns.yaml: document 1, line 2: missing apiVersion",
		"{apiVersion: apps/v1, kind: Deployment, metadata: {name: dns}, spec: {template: {spec: {containers: [{image: x}]}}}}": "merge patch: ",
	} {
		if f := patched(newFile("dns.yaml", []byte(dnsManifest)), text); f.Err == nil || !strings.Contains(f.Err.Error(), want) {
			t.Errorf("%s:\ngot %v\nwant %s", text, f.Err, want)
		}
	}
}

// An invalid or rejected patch leaves the whole component as it is.
func TestRejectedPatchesChangeNothing(t *testing.T) {
	f := newFixture(t)
	f.usePackaged()
	source := f.reconciler.source.(*packaged)
	f.pass()
	applied := len(f.cluster.objects)
	const service = "{apiVersion: v1, kind: Service, metadata: {name: kube-dns}, spec: {type: none}}"
	for _, text := range []string{"{kind: Service", service} {
		source.setPatches(map[string]string{"coredns.yaml": text})
		if text == service {
			f.cluster.errors["Service kube-system/kube-dns"] = &rejection{reason: "type: unsupported value"}
		}
		f.pass()
		if len(f.cluster.requests) > 0 || len(f.cluster.objects) != applied {
			t.Errorf("%s: kelp sent %v, and there are %d of %d objects", text, f.cluster.requests, len(f.cluster.objects), applied)
		}
		if reports := strings.Join(f.cluster.reports, "\n"); len(f.cluster.reports) != 1 || !strings.Contains(reports, "coredns.yaml Failed: ") || !strings.Contains(reports, "packaged-components") {
			t.Errorf("%s: the reports are %s", text, reports)
		}
		if err := f.reconciler.failure(); err == nil {
			t.Errorf("%s: the component is ready", text)
		}
	}
	delete(f.cluster.errors, "Service kube-system/kube-dns")
	source.setPatches(nil)
	f.pass()
	if err := errors.Join(f.reconciler.failure()); err != nil {
		t.Errorf("without the patch: %v", err)
	}
}

// What an operator sets in a patch replaces what was changed in the cluster before.
func TestPatchesWinOverChangesInTheCluster(t *testing.T) {
	t.Parallel()
	live := workloadOf(t, "replicas: 5,", "nodeSelector: {a: mine},", "limits: {memory: 9M}, requests: {memory: 8M}")
	owned(live, "kubectl-edit", `"f:nodeSelector": {},`, `"f:limits": {"f:memory": {}}, "f:requests": {"f:memory": {}}`)
	o := workloadOf(t, "", "nodeSelector: {a: patched},", "limits: {memory: 4M}, requests: {memory: 1M}")
	annotate(o, fieldowner.PatchedFields, []string{"spec.template.spec.nodeSelector", "spec.template.spec.containers.dns.resources.limits.memory"})
	before := o.DeepCopy()
	keepChanges(o, live)
	if text, want := jsonOf(t, o), jsonOf(t, before); text != want {
		t.Errorf("got\n%s\nwant\n%s", text, want)
	}
}

func jsonOf(t *testing.T, o *unstructured.Unstructured) string {
	t.Helper()
	text, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
