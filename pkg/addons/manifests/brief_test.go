package manifests

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

func TestErrorsOfTheAPIServerBecomeOneShortLine(t *testing.T) {
	t.Parallel()
	invalid := func(list ...*field.Error) error {
		return apierrors.NewInvalid(schema.GroupKind{Group: "batch", Kind: "Job"}, "migrate", list)
	}
	template := map[string]any{"spec": strings.Repeat("x", 2000)}
	path := field.NewPath("spec", "template")
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"a pod template":       {invalid(field.Invalid(path, template, "field is immutable")), "spec.template: field is immutable"},
		"the same cause twice": {invalid(field.Invalid(path, template, "field is immutable"), field.Invalid(path, template, "field is immutable")), "spec.template: field is immutable"},
		"two fields": {invalid(field.Invalid(path, template, "field is immutable"), field.Required(field.NewPath("spec", "selector"), "")),
			"spec.template: field is immutable; spec.selector: Required value"},
		"a short value": {invalid(field.Invalid(field.NewPath("reclaimPolicy"), "Retain", "field is immutable")), `reclaimPolicy: Invalid value: "Retain": field is immutable`},
		"a difference":  {invalid(field.Forbidden(field.NewPath("spec"), "spec is immutable after creation\n  core.PersistentVolumeClaimSpec{\n-  a: \"b\": c")), "spec: spec is immutable after creation"},
		"a wrong type":  {errors.New(".stringData.pw: expected string, got &value.valueUnstructured{Value:7391824}"), ".stringData.pw: expected string, got (redacted)"},
		"another error": {errors.New("connection refused\nsecond line"), "connection refused"},
	} {
		if got := brief(c.err); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := brief(errors.New(strings.Repeat("ä", 2000) + ": denied")); len(got) > maxReason || !strings.HasSuffix(got, ": denied") {
		t.Errorf("an error of 4000 bytes becomes %q", got)
	}
}

// Admission policies reject updates with the same status as the validation of immutable fields.
func TestPoliciesAreNotEvaded(t *testing.T) {
	t.Parallel()
	job := schema.GroupKind{Group: "batch", Kind: "Job"}
	denied := apierrors.NewForbidden(schema.GroupResource{Group: "batch", Resource: "jobs"}, "migrate", errors.New("denied"))
	denied.ErrStatus.Reason, denied.ErrStatus.Code = metav1.StatusReasonInvalid, http.StatusUnprocessableEntity
	denied.ErrStatus.Details.Causes = []metav1.StatusCause{{Message: "ValidatingAdmissionPolicy 'frozen' denied request"}}
	if !apierrors.IsInvalid(denied) || namesField(denied) {
		t.Error("an object that a policy protects is replaced")
	}
	if !namesField(apierrors.NewInvalid(job, "migrate", field.ErrorList{field.Invalid(field.NewPath("spec", "template"), "", "field is immutable")})) {
		t.Error("an immutable field is not recognized")
	}
}

func TestReplaceCommandWarnsOfDataLoss(t *testing.T) {
	t.Parallel()
	for want, ref := range map[string]Ref{
		"to replace it, run: kelp kubectl delete storageclass fast":                                                              {Group: "storage.k8s.io", Kind: "StorageClass", Name: "fast"},
		"to replace it, run: kelp kubectl -n shop delete widget.example.test w":                                                  {Group: "example.test", Kind: "Widget", Namespace: "shop", Name: "w"},
		"to replace it and keep its pods, run: kelp kubectl -n shop delete statefulset db --cascade=orphan":                      {Group: "apps", Kind: "StatefulSet", Namespace: "shop", Name: "db"},
		"undo the change, or replace the object, which deletes its data: kelp kubectl -n shop delete persistentvolumeclaim data": {Kind: "PersistentVolumeClaim", Namespace: "shop", Name: "data"},
	} {
		if got := replaceCommand(ref); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
