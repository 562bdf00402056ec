package workloads

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// isOutdated reports whether a pod that does not work would come back with a newer template of its
// StatefulSet, and nothing shows that this one fails, too.
//
// Upstream (Kubernetes 1.37): the controller waits for a pod to be ready before it replaces it. Remove
// this when it no longer does. TestWorkloadIsJudgedByItsHistory covers the advice.
func isOutdated(e observe.Evidence, p *corev1.Pod) bool {
	controller := objects.ControllerOf(p)
	i := slices.IndexFunc(e.Cluster.StatefulSets, func(s appsv1.StatefulSet) bool { return s.Namespace == p.Namespace && s.Name == controller.Name })
	if controller.Kind != "StatefulSet" || i < 0 || podutil.IsPodReady(p) || p.DeletionTimestamp != nil || nodeNotReady(e, p) {
		return false
	}
	set := &e.Cluster.StatefulSets[i]
	if set.Status.UpdateRevision == "" || isHeldBack(set, p) {
		return false
	}
	return !slices.ContainsFunc(e.Cluster.Pods, func(other corev1.Pod) bool { // includes the pod itself
		isNew := other.Namespace == p.Namespace && other.Labels[appsv1.StatefulSetRevisionLabel] == set.Status.UpdateRevision
		return isNew && !podutil.IsPodReady(&other)
	})
}

// isHeldBack reports whether a partition keeps a pod at its old template.
func isHeldBack(set *appsv1.StatefulSet, p *corev1.Pod) bool {
	ordinal, err := strconv.Atoi(strings.TrimPrefix(p.Name, set.Name+"-"))
	if err != nil {
		return true
	}
	if set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	update := set.Spec.UpdateStrategy.RollingUpdate
	return update != nil && ordinal < int(ptr.Deref(update.Partition, 0))
}

// asOutdated replaces the cause and the advice of a finding, which are about the old template.
func asOutdated(f issue.Issue, p *corev1.Pod) issue.Issue {
	f.Details = []string{"with the old template: " + f.Cause}
	f.Suspects = nil
	f.Cause = "the pod still has an old template of StatefulSet " + objects.ControllerOf(p).Name + ", and Kubernetes has not replaced it"
	f.Next = []string{suggest.Deleting("to delete the pod with its logs and emptyDirs, but not its claims", suggest.Kubectl(p, "delete", "pod", p.Name))}
	return f
}
