package replicas

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// maxOwners limits the search for the owners of an object, because their references can form a cycle.
const maxOwners = 8

// The workloads through which a pod can belong to an operator.
var (
	StatefulSet = schema.GroupKind{Group: "apps", Kind: "StatefulSet"}
	ReplicaSet  = schema.GroupKind{Group: "apps", Kind: "ReplicaSet"}
	Deployment  = schema.GroupKind{Group: "apps", Kind: "Deployment"}
	DaemonSet   = schema.GroupKind{Group: "apps", Kind: "DaemonSet"}
)

// Membership is the place of a pod, or of its claim, among the pods that may elect a leader.
type Membership struct {
	// Of names its StatefulSet, and each custom resource that owns it, the nearest first. If a custom resource is not
	// known, its API group in that namespace takes its place, because many operators give each replica an owner of its own.
	Of []string
	// SharesClaims is set for the pod of a ReplicaSet, which has no volumes of its own.
	SharesClaims bool
}

// Lookup returns a workload or a custom resource in the namespace of the object that it owns, or nil if it is not known.
type Lookup func(kind schema.GroupKind, name string) (metav1.Object, error)

// MembershipOf follows the owner references of an object. The pod of a Job is no replica.
func MembershipOf(object metav1.Object, lookup Lookup) (m Membership, _ error) {
	namespace := object.GetNamespace()
	owners := slices.Clone(object.GetOwnerReferences())
	for i := 0; i < min(len(owners), maxOwners); i++ {
		ref := owners[i]
		kind := kindOf(ref)
		if !isWorkload(kind) && !isCustom(kind) {
			continue
		}
		owner, err := lookup(kind, ref.Name)
		if err != nil {
			return Membership{}, fmt.Errorf("read %s %s: %w", ref.Kind, ref.Name, err)
		}
		switch {
		case kind == StatefulSet:
			m.Of = append(m.Of, statefulSetKey(namespace, ref.Name))
		case kind == ReplicaSet:
			m.SharesClaims = true
		case isCustom(kind) && owner == nil:
			m.Of = append(m.Of, fmt.Sprintf("operator %s/%s", namespace, kind.Group))
		case isCustom(kind):
			m.Of = append(m.Of, fmt.Sprintf("%s %s/%s", kind, namespace, ref.Name))
		}
		if owner != nil {
			owners = append(owners, owner.GetOwnerReferences()...)
		}
	}
	return m, nil
}

func statefulSetKey(namespace, name string) string {
	return fmt.Sprintf("StatefulSet %s/%s", namespace, name)
}

func kindOf(ref metav1.OwnerReference) schema.GroupKind {
	return schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind()
}

func isWorkload(kind schema.GroupKind) bool {
	return slices.Contains([]schema.GroupKind{StatefulSet, ReplicaSet, Deployment, DaemonSet}, kind)
}

func isCustom(kind schema.GroupKind) bool {
	return !slices.Contains([]string{"", "apps", "batch"}, kind.Group)
}
