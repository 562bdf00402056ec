package namespace

import (
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

// keptMetadata are the fields of the metadata that a new object starts with.
var keptMetadata = []string{"name", "generateName", "namespace", "labels", "annotations", "finalizers"}

// droppedAnnotations say that a claim is bound, or make a class the default of all namespaces.
var droppedAnnotations = []string{
	"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/selected-node",
	"storageclass.kubernetes.io/is-default-class", networkingv1.AnnotationIsDefaultIngressClass,
}

// portable returns a copy of an object without what a cluster has assigned to it.
func portable(resource string, from *unstructured.Unstructured) *unstructured.Unstructured {
	o := from.DeepCopy()
	delete(o.Object, "status")
	maps.DeleteFunc(field[map[string]any](o.Object, "metadata"), func(key string, _ any) bool { return !slices.Contains(keptMetadata, key) })
	remove(field[map[string]any](o.Object, "metadata", "annotations"), droppedAnnotations...)
	switch spec := field[map[string]any](o.Object, "spec"); resource {
	case "services":
		remove(spec, "clusterIPs")
		if spec["clusterIP"] != corev1.ClusterIPNone {
			remove(spec, "clusterIP")
		}
	case "pods":
		remove(spec, "nodeName", "ephemeralContainers", "priority", "preemptionPolicy", "overhead")
	case "jobs":
		if spec["manualSelector"] != true {
			remove(spec, "selector")
			remove(field[map[string]any](spec, "template", "metadata", "labels"), "controller-uid", batchv1.ControllerUidLabel)
			remove(field[map[string]any](o.Object, "metadata", "labels"), "controller-uid", batchv1.ControllerUidLabel)
		}
	case "statefulsets":
		for _, claim := range elements(spec, "volumeClaimTemplates") {
			remove(claim, "apiVersion", "kind") // the API serves them, but does not store them
		}
	case "priorityclasses":
		remove(o.Object, "globalDefault")
	}
	return o
}

func remove(from map[string]any, keys ...string) {
	for _, key := range keys {
		delete(from, key)
	}
}

// desired returns the object to create, without its owners.
func (it *item) desired() *unstructured.Unstructured {
	o := portable(resourceOf(it.Ref), it.Unstructured)
	spec := field[map[string]any](o.Object, "spec")
	switch {
	case it.is("services"):
		it.keepChosen(spec, "clusterIP", "clusterIPs")
		dropTaken(spec, it.omit)
	case it.migrated && it.is("storageclasses", "ingressclasses"): // the defaults stay
		o.SetAnnotations(it.GetAnnotations())
	case it.migrated && it.is("priorityclasses"):
		o.Object["globalDefault"] = field[bool](it.saved(), "globalDefault")
	case it.is("pods"):
		it.keepChosen(spec, "nodeName")
	case it.isFinishedJob(), it.isSuspended:
		spec["suspend"] = true // a finished one until it has its status
	case it.volume != nil && it.volume.action == startEmpty:
		remove(spec, "volumeName")
	case it.volume != nil:
		spec["volumeName"] = it.volume.name
	case it.keepsStatus():
		o.Object["status"] = it.status() // for a definition without the subresource
	}
	return o
}

// keepChosen copies the fields of the spec that a manifest has set. They are immutable, so it could not
// be applied again otherwise.
func (it *item) keepChosen(spec map[string]any, keys ...string) {
	for _, key := range keys {
		if value := field[any](it.saved(), "spec", key); value != nil && len(fieldowner.Of(it, "f:spec", "f:"+key)) > 0 {
			spec[key] = value
		}
	}
}

// allocations returns the node ports and cluster IPs in the spec of a Service.
func allocations(spec map[string]any) []any {
	list := append([]any{spec["healthCheckNodePort"], spec["clusterIP"]}, field[[]any](spec, "clusterIPs")...)
	for _, port := range elements(spec, "ports") {
		list = append(list, port["nodePort"])
	}
	return slices.DeleteFunc(list, func(value any) bool { return value == nil || value == corev1.ClusterIPNone })
}

// dropTaken lets the API server replace the allocations that are taken.
func dropTaken(spec map[string]any, taken map[any]bool) {
	if taken[spec["clusterIP"]] || slices.ContainsFunc(field[[]any](spec, "clusterIPs"), func(ip any) bool { return taken[ip] }) {
		remove(spec, "clusterIP", "clusterIPs")
	}
	if taken[spec["healthCheckNodePort"]] {
		remove(spec, "healthCheckNodePort")
	}
	for _, port := range elements(spec, "ports") {
		if taken[port["nodePort"]] {
			remove(port, "nodePort")
		}
	}
}

// keepsStatus reports whether a controller could not compute the status again.
func (it *item) keepsStatus() bool {
	hasStatus := len(field[map[string]any](it.saved(), "status")) > 0
	customStatus := it.isCustom() && hasStatus
	return customStatus || it.isFinishedJob()
}

// status returns the status for the new object, whose generations start again at 1.
func (it *item) status() map[string]any {
	status, _, _ := unstructured.NestedMap(it.saved(), "status")
	for _, part := range append(elements(status, "conditions"), status) {
		switch observed, found := part["observedGeneration"].(int64); {
		case found && observed == it.GetGeneration():
			part["observedGeneration"] = int64(1)
		case found:
			part["observedGeneration"] = int64(0)
		}
	}
	return status
}
