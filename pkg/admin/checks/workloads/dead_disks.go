package workloads

import (
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// claimOnDeadDisk returns a claim of a pod whose volume is on a disk that the pod's node reports as dead,
// or "". Such a pod can stay ready, because its probes need not write.
func claimOnDeadDisk(e observe.Evidence, p *corev1.Pod) string {
	node, _ := e.Machines.Named(p.Spec.NodeName) // a node without a report has no problems
	dead := slices.IndexFunc(node.Report.Problems, func(problem health.Problem) bool { return problem.Code == health.VolumeDiskDead })
	if dead < 0 {
		return ""
	}
	storage := node.Report.Problems[dead].Object
	for i := range e.Cluster.Volumes {
		pv := &e.Cluster.Volumes[i]
		isOnDisk := volumedir.NodeOf(pv) == node.Name && filepath.Dir(volumedir.PathOf(pv)) == storage
		if !isOnDisk || pv.Spec.ClaimRef == nil || pv.Status.Phase != corev1.VolumeBound {
			continue
		}
		var claim corev1.PersistentVolumeClaim
		claim.Namespace = pv.Spec.ClaimRef.Namespace
		claim.Name = pv.Spec.ClaimRef.Name
		if observe.UsedBy(p, &claim) {
			return claim.Name
		}
	}
	return ""
}

// deadDiskObstacle returns why a pod does not serve for which claimOnDeadDisk has found a claim.
func deadDiskObstacle(p *corev1.Pod, claim string) issue.Issue {
	return issue.Issue{
		Level: issue.Problem,
		Text:  observe.PodName(p) + " uses the claim " + claim + ", which is on the dead disk of node " + p.Spec.NodeName,
	}
}
