// Package fieldowner finds out who set a field of an object last.
package fieldowner

import (
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Manifests is the field manager of the fields that kelp applies from manifests.
const Manifests = "kelp-deploy"

// Of returns the field managers that own a field, or a part of it. The path consists of keys of
// managedFields, such as f:spec and f:replicas. No manager owns a field that was removed, nor
// the replicas after kubectl scale --replicas=0.
func Of(o metav1.Object, path ...string) []string {
	var owners []string
	for _, entry := range o.GetManagedFields() {
		var fields map[string]any
		if entry.FieldsV1 == nil || json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields) != nil {
			continue
		}
		if _, owned, _ := unstructured.NestedFieldNoCopy(fields, path...); owned && !slices.Contains(owners, entry.Manager) {
			owners = append(owners, entry.Manager)
		}
	}
	return owners
}

// Only reports whether a manager is the only owner of a field.
func Only(manager string, o metav1.Object, path ...string) bool {
	return slices.Equal(Of(o, path...), []string{manager})
}

// PatchedFields is the annotation with the fields that an operator has set in a patch of a packaged
// manifest, in dots and separated by spaces.
const PatchedFields = "kelp.io/patched-fields"

// Patched reports whether an operator has set a field, such as spec.replicas, in a patch.
func Patched(o metav1.Object, field string) bool {
	return slices.Contains(strings.Fields(o.GetAnnotations()[PatchedFields]), field)
}

// Restore is the field manager of an object from its creation by the restore of a namespace, until it
// has its former managers back.
const Restore = "kelp-restore"

// Restoring reports whether a restore has created an object, and has not finished it.
func Restoring(o metav1.Object) bool {
	return slices.ContainsFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == Restore })
}
