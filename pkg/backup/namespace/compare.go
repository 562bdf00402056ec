package namespace

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// found sets the outcome for an object that the cluster has.
func (it *item) found(live *unstructured.Unstructured) {
	it.uid, it.outcome = live.GetUID(), Unchanged
	if fieldowner.Restoring(live) {
		hasStatus := slices.ContainsFunc(live.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == "status" })
		mayReplace := !hasStatus || it.isFinishedJob() // that of an operator is newer
		it.outcome, it.unfinished, it.lacksStatus = Created, true, it.keepsStatus() && mayReplace
		return
	}
	isShared := it.Namespace == "" && !it.is(namespaces)
	if isShared || it.mention != "" || it.isToken() {
		return
	}
	if paths := differences("", it.content(it.Unstructured), it.content(live)); len(paths) > 0 {
		it.end(Conflict, "it exists, and differs in %s", printable.Shorten(strings.Join(paths, ", "), 120))
	}
}

// content returns the content of an object, and its labels. Controllers change the other metadata.
func (it *item) content(o *unstructured.Unstructured) map[string]any {
	content := portable(resourceOf(it.Ref), o).Object
	content["metadata"] = map[string]any{"labels": field[map[string]any](content, "metadata", "labels")}
	return content
}

// differences returns the paths of the fields that differ. Values can be secret.
func differences(path string, a, b any) (paths []string) {
	left, leftIsMap := a.(map[string]any)
	right, rightIsMap := b.(map[string]any)
	if !leftIsMap || !rightIsMap {
		if reflect.DeepEqual(a, b) {
			return nil
		}
		return []string{strings.TrimPrefix(path, ".")}
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(left)), maps.Keys(right))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		paths = append(paths, differences(path+"."+key, left[key], right[key])...)
	}
	return paths
}

func (it *item) isToken() bool {
	kind := corev1.SecretType(field[string](it.saved(), "type"))
	return it.is("secrets") && slices.Contains([]corev1.SecretType{corev1.SecretTypeServiceAccountToken, corev1.SecretTypeBootstrapToken}, kind)
}

// surroundings is what the cluster has besides the objects of the snapshot.
type surroundings struct {
	// releases are the Helm releases with a revision that is not from the snapshot.
	releases map[string]bool
	// allocated has the Service of each node port and cluster IP.
	allocated map[any]string
}

// decideMissing skips a missing object that would do harm, and notes what will be different about others.
func (x index) decideMissing(it *item, s surroundings) {
	labels := it.GetLabels()
	switch {
	case it.mention != "":
		it.end(Skipped, "%s; kelp snapshot show prints it", it.mention)
	case it.isToken():
		it.end(Skipped, "tokens are not restored: create a new one")
	case it.is("secrets") && labels["owner"] == "helm" && s.releases[labels["name"]]:
		it.end(Conflict, "Helm release %s was installed or changed since, and keeps its history", labels["name"])
	case it.phase() == phaseRevisions && x.hasLiveController(it):
		it.end(Skipped, "its controller exists, and keeps its history")
	case it.is("services"):
		it.omit = map[any]bool{}
		for _, value := range allocations(field[map[string]any](it.desired().Object, "spec")) {
			if other := s.allocated[value]; other != "" {
				it.omit[value] = true
				it.note("Service %s has taken %v, so it gets another one", other, value)
			}
		}
	}
}

func (x index) hasLiveController(it *item) bool {
	ref := metav1.GetControllerOf(it)
	return ref != nil && x.byUID[ref.UID] != nil && x.byUID[ref.UID].uid != ""
}
