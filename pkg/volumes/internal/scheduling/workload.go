package scheduling

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coredefaults "k8s.io/kubernetes/pkg/apis/core/v1"
	jobutil "k8s.io/kubernetes/pkg/controller/job/util"
	"k8s.io/utils/ptr"
)

// workload is an object that creates pods from a template.
type workload struct {
	metav1.Object
	kind     string
	template *corev1.PodTemplateSpec
	// idle is set if it is scaled to zero or suspended.
	idle bool
}

// workloadOf returns nil for other objects, and for a Job that has finished.
func workloadOf(object any) *workload {
	switch o := object.(type) {
	case *appsv1.Deployment:
		return &workload{o, "Deployment", &o.Spec.Template, ptr.Deref(o.Spec.Replicas, 1) == 0}
	case *appsv1.ReplicaSet:
		return &workload{o, "ReplicaSet", &o.Spec.Template, ptr.Deref(o.Spec.Replicas, 1) == 0}
	case *appsv1.StatefulSet:
		return &workload{o, "StatefulSet", &o.Spec.Template, ptr.Deref(o.Spec.Replicas, 1) == 0}
	case *appsv1.DaemonSet:
		return &workload{o, "DaemonSet", &o.Spec.Template, false}
	case *batchv1.CronJob:
		return &workload{o, "CronJob", &o.Spec.JobTemplate.Spec.Template, ptr.Deref(o.Spec.Suspend, false)}
	case *batchv1.Job:
		if !jobutil.IsJobFinished(o) {
			return &workload{o, "Job", &o.Spec.Template, ptr.Deref(o.Spec.Suspend, false)}
		}
	case *corev1.ReplicationController:
		if o.Spec.Template != nil {
			return &workload{o, "ReplicationController", o.Spec.Template, ptr.Deref(o.Spec.Replicas, 1) == 0}
		}
	}
	return nil
}

func (w *workload) claimTemplates() []corev1.PersistentVolumeClaim {
	if set, ok := w.Object.(*appsv1.StatefulSet); ok {
		return set.Spec.VolumeClaimTemplates
	}
	return nil
}

func (w *workload) hasClaims() bool {
	return len(w.claimTemplates()) > 0 || len(ClaimsOf(&w.template.Spec)) > 0
}

// hasOutdated reports whether the pod that replaces one comes from another template.
func (w *workload) hasOutdated(pod *corev1.Pod) bool {
	set, ok := w.Object.(*appsv1.StatefulSet)
	return ok && set.Status.UpdateRevision != pod.Labels[appsv1.StatefulSetRevisionLabel]
}

// ordinalOf returns the number of the pod for which a StatefulSet creates a claim.
func (w *workload) ordinalOf(claim string) (ordinal string, found bool) {
	for _, t := range w.claimTemplates() {
		ordinal, hasPrefix := strings.CutPrefix(claim, t.Name+"-"+w.GetName()+"-")
		if _, err := strconv.ParseUint(ordinal, 10, 31); hasPrefix && err == nil {
			return ordinal, true
		}
	}
	return "0", false
}

// podWith returns the pod that the workload would create with a claim of its namespace, or nil.
func (w *workload) podWith(claim string) *corev1.Pod {
	ordinal, createsClaim := w.ordinalOf(claim)
	if !createsClaim && !slices.Contains(ClaimsOf(&w.template.Spec), claim) {
		return nil
	}
	template := w.template.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace = w.GetNamespace()
	pod.Name = w.GetName() + "-" + ordinal
	for _, t := range w.claimTemplates() {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: t.Name + "-" + pod.Name}}
		pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == t.Name })
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: t.Name, VolumeSource: source})
	}
	coredefaults.SetObjectDefaults_Pod(pod) // only pods get requests from limits, and ports from hostNetwork
	return pod
}

// ClaimsOf returns the names of the claims of a pod, without those that are deleted with it.
func ClaimsOf(pod *corev1.PodSpec) (names []string) {
	for _, v := range pod.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}
