package manifests

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Ref refers to an object.
type Ref = apis.AddonObject

// objectOf returns a reference without the API version. It is the same for all references to an
// object.
func objectOf(r Ref) Ref {
	r.Version = ""
	return r
}

// objectsOf returns the set of the objects that references refer to.
func objectsOf(refs []Ref) map[Ref]bool {
	set := make(map[Ref]bool, len(refs))
	for _, r := range refs {
		set[objectOf(r)] = true
	}
	return set
}

// phases contains the phase in which objects of a kind are applied.
var phases = map[string]int{
	"Namespace": 0, "CustomResourceDefinition": 0, "PriorityClass": 0,
	"ServiceAccount": 1, "Role": 1, "ClusterRole": 1, "RoleBinding": 1, "ClusterRoleBinding": 1,
	"ConfigMap": 1, "Secret": 1, "StorageClass": 1, "RuntimeClass": 1, "LimitRange": 1, "ResourceQuota": 1,
	"NetworkPolicy": 1, "PersistentVolume": 1, "PersistentVolumeClaim": 1,
	"Service": 2, "DaemonSet": 3, "Deployment": 3, "StatefulSet": 3, "ReplicaSet": 3, "Pod": 3, "Job": 3, "CronJob": 3,
	"HorizontalPodAutoscaler": 4, "PodDisruptionBudget": 4, "Ingress": 4,
	"ValidatingAdmissionPolicy": 5, "ValidatingAdmissionPolicyBinding": 5,
	"ValidatingWebhookConfiguration": 5, "MutatingWebhookConfiguration": 5, "APIService": 5,
}

const (
	// otherPhase is for other kinds, such as custom resources. They may configure Deployments.
	otherPhase = 2
	lastPhase  = 5
)

func phaseOf(kind string) int {
	if p, ok := phases[kind]; ok {
		return p
	}
	return otherPhase
}

// inPhases groups the indices of references by phase. The order is reversed for deleting.
func inPhases(refs []Ref, reverse bool) [][]int {
	groups := make([][]int, lastPhase+1)
	for i, r := range refs {
		groups[phaseOf(r.Kind)] = append(groups[phaseOf(r.Kind)], i)
	}
	groups = slices.DeleteFunc(groups, func(g []int) bool { return len(g) == 0 })
	if reverse {
		slices.Reverse(groups)
	}
	return groups
}

// without returns the references to objects that are not in others.
func without(refs, others []Ref) []Ref {
	set := objectsOf(others)
	return slices.DeleteFunc(slices.Clone(refs), func(r Ref) bool { return set[objectOf(r)] })
}

// splitPrunable returns the objects of an inventory that can be pruned, and those that must remain,
// because an object in keep would be deleted with them. Objects in keep are in neither.
func splitPrunable(inventory, keep []Ref) (prunable, remaining []Ref) {
	namespaces, groups := map[string]bool{}, map[string]bool{}
	for _, k := range keep {
		namespaces[k.Namespace], groups[k.Group] = true, true
	}
	for _, r := range without(inventory, keep) {
		_, group, _ := strings.Cut(r.Name, ".") // the name of a CustomResourceDefinition is RESOURCE.GROUP
		switch {
		case r.Kind == "Namespace" && r.Group == "" && namespaces[r.Name], r.Kind == "CustomResourceDefinition" && group != "" && groups[group]:
			remaining = append(remaining, r)
		default:
			prunable = append(prunable, r)
		}
	}
	return prunable, remaining
}

// merge returns the sorted union of two lists. The references in more replace those to the same
// objects.
func merge(inventory, more []Ref) []Ref {
	newest := make(map[Ref]Ref, len(inventory)+len(more)) // by object
	for _, r := range slices.Concat(inventory, more) {
		newest[objectOf(r)] = r
	}
	merged := slices.Collect(maps.Values(newest))
	slices.SortFunc(merged, func(a, b Ref) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Group, b.Group))
	})
	return merged
}
