package sites

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// checkClaims says why claims have no volume, unless the finding about a pod or a broken reference says so.
func checkClaims(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	reserved := reservedVolumes(e)
	for i := range e.Cluster.Claims {
		c := &e.Cluster.Claims[i]
		if !observe.OverdueObject(e, c) {
			continue
		}
		for _, f := range checkReservedVolumes(c, reserved[c.Namespace+"/"+c.Name]) {
			found.Add(f.Cause, f)
		}
		if c.Status.Phase == corev1.ClaimBound || len(references.Follow(&e.Cluster, references.OfClaim(c))) > 0 {
			continue // workloads.Check reports broken references
		}
		switch {
		case !workloads.IsUnbound(e, c):
			if !e.Lacks("pods") {
				found.Add("unused", describeUnused(c))
			}
		case !workloads.UsedByPendingPod(e, c):
			f := workloads.UnboundClaim(e, c)
			found.Add(f.Cause, f)
		default:
			if p := awaitedPod(e, c); p != nil {
				found.Add(workloads.RootOf(e, p), describeAwaiting(c, p))
			}
		}
	}
	return found.Issues()
}

func claimName(c *corev1.PersistentVolumeClaim) string {
	return references.Claim + " " + c.Namespace + "/" + c.Name
}

// describeUnused is a note, because the claim gets its volume as soon as a pod needs it.
func describeUnused(c *corev1.PersistentVolumeClaim) issue.Issue {
	return issue.Issue{
		Level:   issue.Note,
		Subject: issue.SubjectVolumes,
		About:   objects.NameOf(references.Claim, c),
		Text:    claimName(c) + " has no volume yet",
		Cause:   "no pod uses it, and its StorageClass waits for the first pod",
	}
}

// awaitedPod returns the unschedulable pod whose node a claim waits for, or nil.
func awaitedPod(e observe.Evidence, c *corev1.PersistentVolumeClaim) *corev1.Pod {
	if !references.WaitsForNode(&e.Cluster, c) {
		return nil
	}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if !observe.UsedBy(p, c) || !references.MayStart(p) {
			continue
		}
		_, scheduled := podutil.GetPodCondition(&p.Status, corev1.PodScheduled)
		if scheduled != nil && scheduled.Reason == corev1.PodReasonUnschedulable {
			return p
		}
	}
	return nil
}

// describeAwaiting returns a finding that becomes an effect of the problem of the pod.
func describeAwaiting(c *corev1.PersistentVolumeClaim, p *corev1.Pod) issue.Issue {
	cause := "its StorageClass waits until " + observe.PodName(p) + " has a node"
	f := issue.NewWarning(issue.SubjectVolumes, claimName(c)+" is not bound", cause, suggest.Describe("pod", p))
	f.About = objects.NameOf(references.Claim, c)
	return f.Follows(workloads.PodsDown(p))
}

// reservedVolumes returns the free volumes whose claimRef names a claim, by its namespace/name.
func reservedVolumes(e observe.Evidence) map[string][]*corev1.PersistentVolume {
	reserved := map[string][]*corev1.PersistentVolume{}
	for i := range e.Cluster.Volumes {
		v := &e.Cluster.Volumes[i]
		ref := v.Spec.ClaimRef
		isReserved := ref != nil && ref.UID == ""
		if isReserved && v.Status.Phase == corev1.VolumeAvailable {
			claim := ref.Namespace + "/" + ref.Name
			reserved[claim] = append(reserved[claim], v)
		}
	}
	return reserved
}

// checkReservedVolumes reports the volumes that are reserved for a claim, and cannot satisfy it.
// Kubernetes skips them without an event, and may give the claim a new, empty volume.
func checkReservedVolumes(c *corev1.PersistentVolumeClaim, reserved []*corev1.PersistentVolume) (list []issue.Issue) {
	for _, v := range reserved {
		if why := mismatch(v, c); why != "" {
			f := issue.NewWarning(issue.SubjectVolumes, claimName(c)+" does not get the volume that is reserved for it",
				references.Volume+" "+v.Name+" "+why, suggest.Command("kelp", "kubectl", "describe", "pv", v.Name))
			f.About = objects.NameOf(references.Claim, c)
			list = append(list, f)
		}
	}
	return list
}

// mismatch returns why a volume cannot satisfy a claim, or "".
func mismatch(v *corev1.PersistentVolume, c *corev1.PersistentVolumeClaim) string {
	size := v.Spec.Capacity.Storage()
	requested := c.Spec.Resources.Requests.Storage()
	if size.Cmp(*requested) < 0 {
		return fmt.Sprintf("has a capacity of %s, but the claim requests %s", size, requested)
	}
	for _, mode := range c.Spec.AccessModes {
		if !slices.Contains(v.Spec.AccessModes, mode) {
			return fmt.Sprintf("lacks the access mode %s, which the claim requests", mode)
		}
	}
	return ""
}
