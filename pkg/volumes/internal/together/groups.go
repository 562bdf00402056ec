package together

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Groups has sets of claims, as namespace/name, that must be on one node. No claim is in two of them.
type Groups [][]string

// With returns the sorted group of a claim, including that claim. It is nil if its pods have no other claim.
func (g Groups) With(claim string) []string {
	for _, group := range g {
		if slices.Contains(group, claim) {
			return group
		}
	}
	return nil
}

// Find returns the groups that pods and workloads make of some claims. Other claims, such as those of network
// storage, connect nothing.
func Find(objects []runtime.Object, claims []string) (g Groups) {
	for _, o := range objects {
		for _, used := range claimsOfPods(o, claims) {
			g = g.join(slices.DeleteFunc(used, func(name string) bool { return !slices.Contains(claims, name) }))
		}
	}
	return g
}

// join adds the claims of one pod, and merges the groups that share one of them.
func (g Groups) join(claims []string) (joined Groups) {
	for _, group := range g {
		if slices.ContainsFunc(group, func(name string) bool { return slices.Contains(claims, name) }) {
			claims = append(claims, group...)
		} else {
			joined = append(joined, group)
		}
	}
	slices.Sort(claims)
	claims = slices.Compact(claims)
	if len(claims) < 2 {
		return g
	}
	return append(joined, claims)
}

// claimsOfPods returns the claims of each pod that an object is or creates. Templates count, because an
// application is often scaled down or deleted during a recovery.
func claimsOfPods(object runtime.Object, known []string) [][]string {
	switch o := object.(type) {
	case *corev1.Pod:
		if o.Status.Phase != corev1.PodSucceeded && o.Status.Phase != corev1.PodFailed {
			return [][]string{ClaimsIn(o.Namespace, o.Spec)}
		}
	case *appsv1.Deployment:
		return [][]string{ClaimsIn(o.Namespace, o.Spec.Template.Spec)}
	case *batchv1.CronJob:
		return [][]string{ClaimsIn(o.Namespace, o.Spec.JobTemplate.Spec.Template.Spec)}
	case *appsv1.StatefulSet:
		return claimsOfReplicas(o, known)
	}
	return nil
}

// ClaimsIn returns the claims that the spec of a pod names, as namespace/name.
func ClaimsIn(namespace string, pod corev1.PodSpec) (claims []string) {
	for _, v := range pod.Volumes {
		if v.PersistentVolumeClaim != nil {
			claims = append(claims, namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		}
	}
	return claims
}

// ClaimsByOrdinal returns the known claims that come from the templates of a StatefulSet. It takes the ordinals from
// their names, because the set can have no replicas.
func ClaimsByOrdinal(set *appsv1.StatefulSet, known []string) map[uint64][]string {
	byOrdinal := map[uint64][]string{}
	for _, template := range set.Spec.VolumeClaimTemplates {
		for _, name := range known {
			suffix, matches := strings.CutPrefix(name, set.Namespace+"/"+template.Name+"-"+set.Name+"-")
			ordinal, err := strconv.ParseUint(suffix, 10, 32)
			if matches && err == nil {
				byOrdinal[ordinal] = append(byOrdinal[ordinal], name)
			}
		}
	}
	return byOrdinal
}

func claimsOfReplicas(set *appsv1.StatefulSet, known []string) [][]string {
	shared := ClaimsIn(set.Namespace, set.Spec.Template.Spec)
	pods := [][]string{shared}
	for _, own := range ClaimsByOrdinal(set, known) {
		pods = append(pods, slices.Concat(shared, own))
	}
	return pods
}
