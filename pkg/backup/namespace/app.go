package namespace

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/pod-security-admission/admission"

	"github.com/kelp-project/kelp/pkg/backup/objects"
)

// app says which objects of a namespace belong together, at one time.
type app struct {
	index
	claims    []*item
	workloads []workload
}

// workload is a controller of pods, or a pod that has no built-in controller.
type workload struct {
	objects.Object
	spec      corev1.PodSpec
	templates []corev1.PersistentVolumeClaim // of a StatefulSet
}

var builtInControllers = []string{"ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job"}

func appOf(namespace string, all []objects.Object) app {
	a := app{index: indexOf(all)}
	for _, o := range all {
		switch it := a.byRef[o.Ref]; {
		case o.Namespace != namespace, o.Err != nil:
		case it.is(claims):
			a.claims = append(a.claims, it)
		case it.phase() == phaseWorkloads && !it.is("jobs") && o.GetDeletionTimestamp() == nil:
			if w, ok := workloadOf(o); ok {
				a.workloads = append(a.workloads, w)
			}
		}
	}
	return a
}

func workloadOf(o objects.Object) (w workload, ok bool) {
	if controller := metav1.GetControllerOf(o); controller != nil && slices.Contains(builtInControllers, controller.Kind) {
		return w, false
	}
	typed := o.Typed()
	_, spec, err := admission.DefaultPodSpecExtractor{}.ExtractPodSpec(typed)
	if err != nil || spec == nil {
		return w, false
	}
	w = workload{Object: o, spec: *spec}
	if set, is := typed.(*appsv1.StatefulSet); is {
		w.templates = set.Spec.VolumeClaimTemplates
	}
	return w, true
}

// references returns the objects that the pods name, and without which they do not start.
func (w workload) references() (list []objects.Ref) {
	in := func(resource string) podutil.Visitor {
		return func(name string) bool {
			list = append(list, objects.Ref{Resource: resource, Namespace: w.Namespace, Name: name})
			return true
		}
	}
	podutil.VisitPodSecretNames(&corev1.Pod{Spec: w.spec}, in("secrets"))
	podutil.VisitPodConfigmapNames(&corev1.Pod{Spec: w.spec}, in("configmaps"))
	in("serviceaccounts")(cmp.Or(w.spec.ServiceAccountName, "default"))
	for _, v := range w.spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			in(claims)(v.PersistentVolumeClaim.ClaimName)
		}
	}
	return list
}

func (w workload) uses(claim string) bool {
	for _, t := range w.templates {
		ordinal, found := strings.CutPrefix(claim, t.Name+"-"+w.Name+"-")
		if _, err := strconv.ParseUint(ordinal, 10, 32); found && err == nil {
			return true
		}
	}
	return slices.Contains(w.references(), objects.Ref{Resource: claims, Namespace: w.Namespace, Name: claim})
}

func (a app) usersOf(claim string) []workload {
	return slices.DeleteFunc(slices.Clone(a.workloads), func(w workload) bool { return !w.uses(claim) })
}

func (a app) claimsOf(w workload) []*item {
	return slices.DeleteFunc(slices.Clone(a.claims), func(claim *item) bool { return !w.uses(claim.Name) })
}

// isTool reports whether an object is a pod without a controller and without a claim, such as a shell for debugging.
func (a app) isTool(ref objects.Ref) bool {
	i := slices.IndexFunc(a.workloads, func(w workload) bool { return w.Ref == ref })
	return i >= 0 && ref.Resource == "pods" && metav1.GetControllerOf(a.workloads[i]) == nil && len(a.claimsOf(a.workloads[i])) == 0
}

// secretsOf returns the Secrets of the workloads that use a claim. Its data can be useless without them.
func (a app) secretsOf(claim string) (list []objects.Ref) {
	for _, w := range a.usersOf(claim) {
		for _, ref := range w.references() {
			isForImages := slices.Contains(w.spec.ImagePullSecrets, corev1.LocalObjectReference{Name: ref.Name})
			if ref.Resource == "secrets" && !isForImages && !slices.Contains(list, ref) {
				list = append(list, ref)
			}
		}
	}
	return list
}

// volumeName returns the PersistentVolume that a claim names in the snapshot.
func (it *item) volumeName() string { return field[string](it.saved(), "spec", "volumeName") }
