package observe

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// removalTime is how long a terminated node may stay. After that, nothing is going to remove it.
const removalTime = 15 * time.Minute

// IsLeaving reports whether a node is in a normal scale-down.
func IsLeaving(n *corev1.Node, now time.Time) bool {
	c := nodefacts.Readiness(n)
	overdue := c != nil && c.Status != corev1.ConditionTrue && now.Sub(c.LastTransitionTime.Time) > removalTime
	return machines.IsScaledDown(n) && !objects.IsServer(n) && !overdue
}

// WithoutLeaving drops the connections to nodes in a scale-down, and the pods of the terminated ones.
func (e Evidence) WithoutLeaving() Evidence {
	leaving, terminated := map[string]bool{}, map[string]bool{}
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; IsLeaving(n, e.Now) {
			leaving[n.Name], terminated[n.Name] = true, !nodefacts.Ready(n)
		}
	}
	if len(leaving) > 0 {
		e.Connections = slices.DeleteFunc(slices.Clone(e.Connections), func(c Connection) bool { return leaving[c.Node] })
		e.Cluster.Pods = slices.DeleteFunc(slices.Clone(e.Cluster.Pods), func(p corev1.Pod) bool { return terminated[p.Spec.NodeName] })
	}
	return e
}
