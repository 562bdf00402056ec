package gate

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// parkedServices returns the Services whose owner has deleted their workloads or scaled them to zero, as
// NAMESPACE/NAME. No upgrade does that, so their sites and ports say nothing about a new version.
func parkedServices(e observe.Evidence) map[string]bool {
	wanted := map[string][]workloads.Workload{}
	for _, w := range workloads.List(e.Cluster) {
		if w.Wanted > 0 || w.Kind == "DaemonSet" { // the nodes decide how many pods a DaemonSet wants
			wanted[w.Namespace] = append(wanted[w.Namespace], w)
		}
	}
	pods := e.Graph()
	parked := map[string]bool{}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		hasWorkload := slices.ContainsFunc(wanted[s.Namespace], func(w workloads.Workload) bool { return objects.Serves(s, w.PodLabels) })
		hasPod := slices.ContainsFunc(pods.SelectedBy(s), func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil })
		parked[s.Namespace+"/"+s.Name] = len(s.Spec.Selector) > 0 && !hasWorkload && !hasPod
	}
	return parked
}
