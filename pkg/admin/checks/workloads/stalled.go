package workloads

import (
	"slices"
	"strings"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// stallDelay is how long a deletion may take, or an autoscaler may wait for its first metrics.
const stallDelay = 2 * time.Minute

// checkAutoscalers reports HorizontalPodAutoscalers that lack their target or their metrics.
func checkAutoscalers(e observe.Evidence, g *issue.Groups) {
	for i := range e.Cluster.Autoscalers {
		o := &e.Cluster.Autoscalers[i]
		for _, c := range o.Status.Conditions {
			needed := c.Type == autoscalingv2.AbleToScale || c.Type == autoscalingv2.ScalingActive
			failing := c.Status == corev1.ConditionFalse && c.Reason != "ScalingDisabled" // scaled to 0 on purpose
			if needed && failing && e.Now.Sub(c.LastTransitionTime.Time) > stallDelay {
				g.Add(c.Message, issue.NewWarning(issue.SubjectPods, "HorizontalPodAutoscaler "+o.Namespace+"/"+o.Name+" does not scale", c.Message, suggest.Describe("hpa", o)))
				break
			}
		}
	}
}

// CheckDeletions reports namespaces and claims that stay in Terminating.
func CheckDeletions(e observe.Evidence) []issue.Issue {
	stalled := func(o metav1.Object) bool {
		return o.GetDeletionTimestamp() != nil && e.Now.Sub(o.GetDeletionTimestamp().Time) > stallDelay
	}
	var found issue.Groups
	for i := range e.Cluster.Namespaces {
		n := &e.Cluster.Namespaces[i]
		stopping := func(p corev1.Pod) bool { return p.Namespace == n.Name && p.DeletionTimestamp != nil } // Check knows their deadline
		if stalled(n) && !slices.ContainsFunc(e.Cluster.Pods, stopping) {
			f := stuckNamespace(n)
			found.Add(f.Cause, f)
		}
	}
	for i := range e.Cluster.Claims {
		c := &e.Cluster.Claims[i]
		if !stalled(c) {
			continue
		}
		if user := slices.IndexFunc(e.Cluster.Pods, func(p corev1.Pod) bool { return observe.UsedBy(&p, c) && p.DeletionTimestamp == nil }); user >= 0 {
			cause := observe.PodName(&e.Cluster.Pods[user]) + " uses it; Kubernetes deletes the claim as soon as no pod uses it"
			text := "PersistentVolumeClaim " + c.Namespace + "/" + c.Name + " is stuck in Terminating"
			next := append(stepsToKeepData(e, c), suggest.Describe("pvc", c))
			found.Add(cause, issue.NewWarning(issue.SubjectVolumes, text, cause, next...))
		}
	}
	return found.Issues()
}

// stepsToKeepData returns how the data of a deleted claim survives the next stop of its pod. Nothing can
// cancel that deletion, also not a Git controller that applies the claim again. The advice does not rely on
// the trash: local-path-provisioner marks its volumes as kelp does, and deletes them for good.
func stepsToKeepData(e observe.Evidence, c *corev1.PersistentVolumeClaim) []string {
	i := slices.IndexFunc(e.Cluster.Volumes, func(pv corev1.PersistentVolume) bool { return pv.Name == c.Spec.VolumeName })
	if i < 0 || e.Cluster.Volumes[i].Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
		return nil
	}
	return []string{"to keep its data, set the reclaim policy of PersistentVolume " + c.Spec.VolumeName + " to Retain before the pod stops"}
}

func stuckNamespace(n *corev1.Namespace) issue.Issue {
	var causes []string
	next := []string{suggest.Command("kelp", "kubectl", "describe", "namespace", n.Name)}
	for _, c := range n.Status.Conditions {
		if c.Status != corev1.ConditionTrue {
			continue
		}
		causes = append(causes, c.Message)
		if c.Type == corev1.NamespaceFinalizersRemaining {
			next = append(next, "start the controller of these finalizers; if it is gone for good, remove them from the objects, which skips its cleanup")
		}
	}
	return issue.NewWarning(issue.SubjectCluster, "namespace "+n.Name+" is stuck in Terminating", strings.Join(causes, "; "), next...)
}
