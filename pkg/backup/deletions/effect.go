package deletions

import (
	"bytes"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// effect is what a write to the datastore means for the snapshots of its namespace.
type effect int

const (
	none effect = iota
	// changed is a new object, or new content. An earlier snapshot no longer covers its deletion.
	changed
	// bound is a claim that has got its volume. An earlier snapshot no longer covers any deletion.
	bound
	// deletedMinor can begin a burst, but causes no snapshot.
	deletedMinor
	// deletedCustom is a custom resource. It causes a snapshot if it owns a claim or a workload.
	deletedCustom
	// deletedMajor is a claim, a Secret or a workload.
	deletedMajor
	deletedNamespace
)

var (
	major = []string{claims, secrets, "deployments", "statefulsets", "daemonsets", "replicasets", "replicationcontrollers", "cronjobs", "pods"}
	// replaced are resources whose objects come and go, also without a controller in their owner references.
	replaced = []string{"jobs", "endpoints", "endpointslices", "controllerrevisions"}
)

// write is a change of one object. Before is nil for a creation, and after for a deletion.
type write struct {
	objects.Ref
	before, after stored
}

// isWatched reports whether writes of an object can have an effect.
func isWatched(r objects.Ref) bool {
	resource := resourceOf(r)
	isRootCA := resource == "configmaps" && r.Name == "kube-root-ca.crt"
	return !isRootCA && !slices.Contains(transient, resource) && !slices.Contains(replaced, resource)
}

// namespaceOf returns the namespace whose snapshot an object belongs to, or "".
func namespaceOf(r objects.Ref) string {
	if resourceOf(r) == namespaces {
		return r.Name
	}
	return r.Namespace
}

// deletion returns the effect of a write that requests a deletion, and the UID of the object. The end of a deletion
// that was requested earlier has no effect.
func (w write) deletion() (effect, types.UID) {
	mayDelete := w.after == nil || isRelease(w.Ref) || w.after.mayBeDeleting()
	if w.before == nil || !mayDelete {
		return none, ""
	}
	before := w.before.metadata()
	if !w.requestsDeletion(before) || w.isReplaceable(before) {
		return none, ""
	}
	switch resource := resourceOf(w.Ref); {
	case resource == namespaces:
		return deletedNamespace, before.UID
	case isRelease(w.Ref), slices.Contains(major, resource):
		return deletedMajor, before.UID
	case w.Group != "":
		return deletedCustom, before.UID
	}
	return deletedMinor, before.UID
}

func (w write) requestsDeletion(before metav1.ObjectMeta) bool {
	isSuperseded := isRelease(w.Ref) && before.Labels["status"] != "deployed"
	switch {
	case before.DeletionTimestamp != nil:
		return false
	case w.after == nil:
		return !isSuperseded
	case isRelease(w.Ref):
		return !isUninstalled(before) && isUninstalled(w.after.metadata())
	}
	return w.after.metadata().DeletionTimestamp != nil
}

// isReplaceable reports whether a controller or Helm creates and deletes the object, or it has ended.
func (w write) isReplaceable(m metav1.ObjectMeta) bool {
	hook := m.Annotations["helm.sh/hook"]
	switch resource := resourceOf(w.Ref); {
	case isEphemeral(m):
		return true
	case resource == claims, resource == namespaces: // no controller brings their data back
		return false
	case metav1.GetControllerOfNoCopy(&m) != nil, strings.Contains(hook, "-delete"), strings.Contains(hook, "test"):
		return true
	case resource == "pods":
		phase := decode[corev1.Pod](w.before).Status.Phase
		return phase == corev1.PodSucceeded || phase == corev1.PodFailed
	}
	return false
}

// isEphemeral reports whether an object ends with a pod.
func isEphemeral(m metav1.ObjectMeta) bool {
	return slices.ContainsFunc(m.OwnerReferences, func(o metav1.OwnerReference) bool { return o.Kind == "Pod" })
}

// change returns the effect of a write that requests no deletion. A new status is no change: controllers report each
// deletion in the status of other objects.
func (w write) change() effect {
	if w.after == nil {
		return none
	}
	resource, after := resourceOf(w.Ref), w.after.metadata()
	// An operator generates passwords, and they are lost with the namespace.
	isDerived := resource != secrets && w.isReplaceable(after)
	isLeaving := isRelease(w.Ref) && isUninstalled(after)
	var differs bool
	switch {
	case after.DeletionTimestamp != nil, isDerived, isLeaving:
		return none
	case resource == claims && w.bindsClaim():
		return bound
	case w.before == nil:
		differs = true
	case after.Generation != 0:
		differs = after.Generation != w.before.metadata().Generation
	default:
		hasStatus := slices.Contains([]string{claims, namespaces, "services", "resourcequotas", "horizontalpodautoscalers"}, resource)
		differs = !bytes.Equal(w.before.content(hasStatus), w.after.content(hasStatus))
	}
	if differs {
		return changed
	}
	return none
}

func (w write) bindsClaim() bool {
	return boundVolume(decode[corev1.PersistentVolumeClaim](w.after)) != boundVolume(decode[corev1.PersistentVolumeClaim](w.before))
}
