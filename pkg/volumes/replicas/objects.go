package replicas

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// inventory is the objects of one namespace that decide which of its claims are replicas.
type inventory struct {
	// claims contains only those with a volume. A claim that waits has no data that could differ from the others.
	claims      []*corev1.PersistentVolumeClaim
	sets        []*appsv1.StatefulSet
	deployments []*appsv1.Deployment
	pods        []*corev1.Pod
	owners      map[ownerName]metav1.Object
}

type ownerName struct {
	kind schema.GroupKind
	name string
}

// inventoryOf sorts the objects of a namespace by their kinds.
func inventoryOf(objects []runtime.Object, namespace string) inventory {
	in := inventory{owners: map[ownerName]metav1.Object{}}
	for _, object := range objects {
		meta, hasMeta := object.(metav1.Object)
		if !hasMeta {
			continue
		}
		isClusterScoped := meta.GetNamespace() == ""
		if meta.GetNamespace() != namespace && !isClusterScoped {
			continue
		}
		kind := object.GetObjectKind().GroupVersionKind().GroupKind() // typed objects often lack it
		switch o := object.(type) {
		case *corev1.PersistentVolumeClaim:
			if o.Spec.VolumeName != "" {
				in.claims = append(in.claims, o)
			}
		case *corev1.Pod:
			if o.Status.Phase != corev1.PodSucceeded && o.Status.Phase != corev1.PodFailed {
				in.pods = append(in.pods, o)
			}
		case *appsv1.StatefulSet:
			kind = StatefulSet
			in.sets = append(in.sets, o)
		case *appsv1.Deployment:
			kind = Deployment
			in.deployments = append(in.deployments, o)
		}
		in.owners[ownerName{kind, meta.GetName()}] = meta
	}
	return in
}

func (in inventory) membershipOf(object metav1.Object) Membership {
	lookup := func(kind schema.GroupKind, name string) (metav1.Object, error) {
		return in.owners[ownerName{kind, name}], nil
	}
	m, _ := MembershipOf(object, lookup) // only a lookup can fail
	return m
}

// claimNames returns the claims as namespace/name.
func (in inventory) claimNames() (names []string) {
	for _, claim := range in.claims {
		names = append(names, claim.Namespace+"/"+claim.Name)
	}
	return names
}
