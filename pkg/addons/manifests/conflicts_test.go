package manifests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/apis/apps"
	_ "k8s.io/kubernetes/pkg/apis/apps/install"
	appsvalidation "k8s.io/kubernetes/pkg/apis/apps/validation"
	"k8s.io/kubernetes/pkg/apis/core"
	_ "k8s.io/kubernetes/pkg/apis/core/install"
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
	"k8s.io/kubernetes/pkg/apis/storage"
	_ "k8s.io/kubernetes/pkg/apis/storage/install"
	storagevalidation "k8s.io/kubernetes/pkg/apis/storage/validation"
	"sigs.k8s.io/yaml"
)

func (m *managedObject) text(o *unstructured.Unstructured) []byte {
	text, err := o.MarshalJSON()
	if err != nil {
		m.t.Fatal(err)
	}
	return text
}

// internal returns an object with its defaults, or nil if the test knows no validation for it.
func (m *managedObject) internal(o *unstructured.Unstructured) runtime.Object {
	decoded, _ := runtime.Decode(legacyscheme.Codecs.UniversalDecoder(), m.text(o))
	return decoded
}

// store validates an object with the code of the API server, and stores it.
func (m *managedObject) store(object runtime.Object, dryRun []string) (*unstructured.Unstructured, error) {
	o := m.asSent(object)
	var mistakes field.ErrorList
	switch now := m.internal(o).(type) {
	case *core.Service:
		if now.Spec.ExternalTrafficPolicy == core.ServiceExternalTrafficPolicyLocal {
			now.Spec.HealthCheckNodePort = 30000 // the API server allocates it
		}
		mistakes = corevalidation.ValidateServiceCreate(now)
	case *apps.Deployment:
		mistakes = appsvalidation.ValidateDeployment(now, corevalidation.PodValidationOptions{})
	case *storage.StorageClass:
		if old, _ := m.internal(m.live).(*storage.StorageClass); old.Name != "" {
			now.ResourceVersion = "1"
			mistakes = storagevalidation.ValidateStorageClassUpdate(now, old)
		}
	}
	if len(mistakes) > 0 {
		return nil, apierrors.NewInvalid(o.GroupVersionKind().GroupKind(), o.GetName(), mistakes)
	}
	if len(dryRun) == 0 {
		m.live = o.DeepCopy()
	}
	return o, nil
}

func (m *managedObject) Update(_ context.Context, o *unstructured.Unstructured, options metav1.UpdateOptions, _ ...string,
) (*unstructured.Unstructured, error) {
	if o.GetKind() == "Service" && len(options.DryRun) == 0 { // as the admission plugin ServicePortRestriction does
		return nil, apierrors.NewConflict(schema.GroupResource{}, o.GetName(), nil)
	}
	return m.update(o, options.FieldManager, options.DryRun)
}

func (m *managedObject) update(o *unstructured.Unstructured, manager string, dryRun []string) (*unstructured.Unstructured, error) {
	updated, err := m.fields.Update(m.live.DeepCopy(), m.asSent(o), manager)
	if err != nil {
		return nil, err
	}
	return m.store(updated, dryRun)
}

func (m *managedObject) Patch(_ context.Context, _ string, kind types.PatchType, patch []byte, options metav1.PatchOptions,
	_ ...string,
) (*unstructured.Unstructured, error) {
	if kind == types.JSONPatchType { // it changes only the field managers
		m.live = m.patched(string(patch))
		return m.live.DeepCopy(), nil
	}
	text, err := jsonpatch.MergePatch(m.text(m.live), patch)
	if err != nil {
		return nil, err
	}
	o := &unstructured.Unstructured{}
	if err := o.UnmarshalJSON(text); err != nil {
		return nil, err
	}
	return m.update(o, options.FieldManager, options.DryRun)
}

func (m *managedObject) Create(_ context.Context, o *unstructured.Unstructured, _ metav1.CreateOptions, _ ...string,
) (*unstructured.Unstructured, error) {
	return nil, apierrors.NewAlreadyExists(schema.GroupResource{}, o.GetName())
}

func (m *managedObject) Delete(context.Context, string, metav1.DeleteOptions, ...string) error {
	kind := m.live.GroupVersionKind()
	m.live = &unstructured.Unstructured{}
	m.live.SetGroupVersionKind(kind)
	return nil
}

// patched returns the object after a JSON patch, which can be written as YAML.
func (m *managedObject) patched(patch string) *unstructured.Unstructured {
	m.t.Helper()
	text, err := yaml.YAMLToJSON([]byte(patch))
	if err != nil {
		m.t.Fatal(err)
	}
	operations, err := jsonpatch.DecodePatch(text)
	if err != nil {
		m.t.Fatal(err)
	}
	o := m.live.DeepCopy()
	o.SetResourceVersion("1") // a patch can replace it
	text, err = operations.Apply(m.text(o))
	if err != nil {
		m.t.Fatal(err)
	}
	if err := o.UnmarshalJSON(text); err != nil {
		m.t.Fatal(err)
	}
	return o
}

func TestPackagedObjectLosesOnlyTheEditsThatConflict(t *testing.T) {
	t.Parallel()
	const container = "/spec/template/spec/containers/0"
	for name, c := range map[string]struct {
		file, kind string
		edit       string // a JSON patch
		reported   string
		lost, kept string
	}{
		"ports of a Service": {
			file: "gateway.yaml", kind: "Service",
			edit: `
- {op: replace, path: /spec/ports/0/port, value: 8080}
- {op: replace, path: /spec/ports/2/port, value: 8080}
- {op: add, path: /spec/ports/-, value: {name: ssh, port: 22, protocol: TCP}}
- {op: add, path: /spec/ports/-, value: {name: mqtt, port: 8883, protocol: TCP}}
- {op: add, path: /spec/ports/-, value: {name: git, port: 9418, protocol: TCP}}`,
			reported: `spec.ports[port=443,protocol="UDP"]`, lost: `8080`, kept: `"name":"ssh"`,
		},
		"handler of a probe": {
			file: "coredns.yaml", kind: "Deployment",
			edit: `
- {op: remove, path: ` + container + `/livenessProbe/httpGet}
- {op: add, path: ` + container + `/livenessProbe/tcpSocket, value: {port: 53}}
- {op: replace, path: /spec/replicas, value: 3}`,
			reported: "livenessProbe.httpGet", lost: `"tcpSocket":`, kept: `"replicas":3`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			o, resource := appliedObject(t, c.file, c.kind, "")
			if _, err := resource.update(resource.patched(c.edit), "edit", nil); err != nil {
				t.Fatal(err)
			}
			if got := resource.report(c.file, o); !strings.Contains(got, "will undo") || !strings.Contains(got, c.reported) {
				t.Errorf("the report is %q", got)
			}
			if _, err := (&client{packaged: true}).applyTo(t.Context(), resource, o); err != nil {
				t.Fatal(err)
			}
			if got := string(resource.text(resource.live)); strings.Contains(got, c.lost) || !strings.Contains(got, c.kept) {
				t.Errorf("the object is %s", got)
			}
			for _, entry := range resource.live.GetManagedFields() {
				if entry.Manager == fieldManager && entry.Operation != metav1.ManagedFieldsOperationApply {
					t.Errorf("a later manifest cannot remove these fields: %s", entry.FieldsV1)
				}
			}
			if got := resource.report(c.file, o); got != "" {
				t.Errorf("afterwards, the report is %q", got)
			}
		})
	}
}

func TestOnlyPackagedObjectIsCreatedAgainForAnImmutableField(t *testing.T) {
	t.Parallel()
	for packaged, want := range map[bool]string{true: "WaitForFirstConsumer Retain", false: "Immediate Retain"} {
		o, resource := appliedObject(t, "local-storage.yaml", "StorageClass", "")
		resource.patch("{volumeBindingMode: Immediate, reclaimPolicy: Retain}")
		if got := resource.report("local-storage.yaml", o); !strings.Contains(got, "by creating it again") {
			t.Errorf("the report is %q", got)
		}
		c := &client{packaged: packaged}
		_, invalid := c.applyTo(t.Context(), resource, o)
		_, err := c.replace(t.Context(), resource, o, invalid)
		got := fmt.Sprint(resource.live.Object["volumeBindingMode"], " ", resource.live.Object["reclaimPolicy"])
		if got != want || (err == nil) != packaged {
			t.Errorf("packaged is %t: got %s and the error %v", packaged, got, err)
		}
	}
}

func TestPackagedStorageClassKeepsThePolicyRetain(t *testing.T) {
	t.Parallel()
	o, resource := appliedObject(t, "local-storage.yaml", "StorageClass", "")
	resource.patch("reclaimPolicy: Retain")
	if got := resource.report("local-storage.yaml", o); got != "" {
		t.Errorf("the report is %q", got)
	}
	_, err := (&client{packaged: true}).applyTo(t.Context(), resource, o)
	if got := resource.live.Object["reclaimPolicy"]; err != nil || got != "Retain" {
		t.Errorf("got the policy %s and the error %v", got, err)
	}
}

func TestObjectOfUserLosesOnlyItemsThatConflict(t *testing.T) {
	t.Parallel()
	const container = "/spec/template/spec/containers/0"
	for name, c := range map[string]struct {
		kind           string
		edit, manifest string // JSON patches
		rejected       bool
		lost, kept     string
	}{
		"port of a Service": {
			kind: "Service", lost: "5353", kept: `"name":"ssh"`,
			edit: "[{op: replace, path: /spec/ports/0/port, value: 5353}, {op: add, path: /spec/ports/-, value: {name: ssh, port: 22, protocol: TCP}}]",
		},
		"port of a container": {
			kind: "Deployment", lost: "5353", kept: `"name":"MINE"`,
			edit: "[{op: replace, path: " + container + "/ports/0/containerPort, value: 5353}, {op: add, path: " + container + "/env, value: [{name: MINE}]}]",
		},
		"no item of a list": {
			kind: "Deployment", rejected: true, lost: "/nothing", kept: `"tcpSocket":`,
			edit: "[{op: remove, path: " + container + "/livenessProbe/httpGet}, {op: add, path: " + container + "/livenessProbe/tcpSocket, value: {port: 53}}]",
		},
		"invalid manifest": {
			kind: "Deployment", rejected: true, lost: "new-image", kept: `"volumes":`, edit: "[]",
			manifest: "[{op: remove, path: /spec/template/spec/volumes}, {op: replace, path: " + container + "/image, value: new-image}]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			o, resource := appliedObject(t, "coredns.yaml", c.kind, "")
			if c.manifest != "" {
				o = (&managedObject{t: t, live: o}).patched(c.manifest)
				o.SetResourceVersion("")
			}
			if _, err := resource.update(resource.patched(c.edit), "edit", nil); err != nil {
				t.Fatal(err)
			}
			_, err := (&client{}).applyTo(t.Context(), resource, o)
			if (err != nil) != c.rejected || apierrors.IsInvalid(err) != c.rejected {
				t.Errorf("the error is %v", err)
			}
			if got := string(resource.text(resource.live)); strings.Contains(got, c.lost) || !strings.Contains(got, c.kept) {
				t.Errorf("the object is %s", got)
			}
		})
	}
}
