package drill

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kelp-project/kelp/pkg/apis"
)

// StorageLabel is the label, with the value true, by which a user lets the node of a drill mount
// storage of other machines. The kubelet mounts it, so the rules for pods do not apply.
const StorageLabel = "drill.kelp.io/external-storage"

// Adapt changes a Pod or a PersistentVolume for a drill, and ignores other objects. Old is the stored
// object in an update, and otherwise nil.
func Adapt(object, old runtime.Object) {
	switch o := object.(type) {
	case *corev1.Pod:
		stored, _ := old.(*corev1.Pod)
		adaptPod(o, stored)
	case *corev1.PersistentVolume:
		adaptVolume(o)
	}
}

func adaptPod(pod, stored *corev1.Pod) {
	if isMirror(pod) { // it only describes a static pod that the user has put on this machine
		return
	}
	spec := &pod.Spec
	// The firewall cannot tell a pod in the host's network from kelp. The ports of its containers
	// remain host ports.
	spec.HostNetwork = false
	spec.NodeName = "" // the scheduler checks the rules for external storage
	if stored != nil {
		spec.NodeName = stored.Spec.NodeName
	}
	if !ofDaemonSet(pod) { // its controller has chosen this node
		spec.NodeSelector, spec.Affinity, spec.TopologySpreadConstraints = nil, nil, nil
	}
	if mountsExternal(pod) {
		spec.NodeSelector = map[string]string{StorageLabel: "true"}
	}
}

func isMirror(pod *corev1.Pod) bool {
	_, found := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return found
}

func ofDaemonSet(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	return owner != nil && owner.Kind == "DaemonSet"
}

func mountsExternal(pod *corev1.Pod) bool {
	for _, v := range pod.Spec.Volumes {
		if v.NFS != nil || v.ISCSI != nil || v.FC != nil || v.FlexVolume != nil {
			return true
		}
	}
	return false
}

func adaptVolume(pv *corev1.PersistentVolume) {
	s := &pv.Spec
	if s.NFS == nil && s.ISCSI == nil && s.FC == nil && s.FlexVolume == nil {
		return
	}
	allowed := corev1.NodeSelectorRequirement{Key: StorageLabel, Operator: corev1.NodeSelectorOpIn, Values: []string{"true"}}
	s.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{allowed}}},
	}}
}

// Reschedule turns a pod of the original into one that waits for the scheduler of the drill. It
// reports whether the drill keeps the pod. Unlike an eviction, that keeps pods without a controller.
func Reschedule(pod *corev1.Pod) (keep bool) {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		adaptPod(pod, pod.DeepCopy()) // it must not run again
		return true
	}
	if pod.DeletionTimestamp != nil || belongsToNode(pod) || apis.IsImageHolder(pod) {
		return false
	}
	adaptPod(pod, nil)
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending, QOSClass: pod.Status.QOSClass}
	return true
}

// belongsToNode reports whether a pod cannot move. An ephemeral volume has no backup.
func belongsToNode(pod *corev1.Pod) bool {
	for _, v := range pod.Spec.Volumes {
		if v.Ephemeral != nil {
			return true
		}
	}
	return isMirror(pod) || ofDaemonSet(pod)
}
