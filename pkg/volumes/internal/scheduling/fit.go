package scheduling

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	helpers "k8s.io/component-helpers/scheduling/corev1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/names"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// forbidding are the filters with which an owner keeps an application, and so its data, from a node.
var forbidding = []string{names.NodeUnschedulable, names.TaintToleration, names.NodeAffinity}

// fit returns why a pod cannot run on a node.
func (s *Simulation) fit(ctx context.Context, pod *corev1.Pod, node string) standby.Misfit {
	if !nodefacts.Ready(s.cluster.Nodes[node]) { // its taint comes a moment later
		return standby.Misfit{Cause: "the node is not ready", Forbidden: true}
	}
	status := s.filter(ctx, pod, node, s.pods)
	mayPreempt := ptr.Deref(pod.Spec.PreemptionPolicy, "") != corev1.PreemptNever
	if status.Code() == fwk.Unschedulable && mayPreempt {
		status = s.filter(ctx, pod, node, without(s.pods, func(other *corev1.Pod) bool {
			return other.Spec.NodeName == node && helpers.PodPriority(other) < helpers.PodPriority(pod)
		}))
	}
	switch {
	case status.Code() == fwk.Error:
		return standby.Misfit{Cause: "could not check: " + status.Message()}
	case !status.IsSuccess():
		return standby.Misfit{Cause: status.Message(), Forbidden: slices.Contains(forbidding, status.Plugin())}
	case len(pod.Spec.ResourceClaims) > 0:
		return standby.Misfit{Cause: "could not check its resource claims"}
	}
	return standby.Misfit{}
}

// filter runs the filters for a pod beside some others, and beside those that have moved.
func (s *Simulation) filter(ctx context.Context, pod *corev1.Pod, node string, others []*corev1.Pod) *fwk.Status {
	c := s.cluster
	if c.filters == nil {
		created, err := newFilters(ctx, c)
		if err != nil {
			return fwk.AsStatus(err)
		}
		c.filters = created
	}
	// A snapshot costs time for each pod, and most pods of other nodes cannot matter.
	if pod.Spec.Affinity == nil && len(pod.Spec.TopologySpreadConstraints) == 0 {
		others = without(others, func(other *corev1.Pod) bool { return other.Spec.NodeName != node && other.Spec.Affinity == nil })
	}
	return c.filters.run(ctx, cache.NewSnapshot(slices.Concat(others, s.moved), s.nodes), pod, node)
}
