package workloads

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// withMissingObject gives the problem of a pod the broken reference that holds up its next step as the
// cause. The kind then names the missing object, so that all pods that wait for it are one finding.
func withMissingObject(e observe.Evidence, p *corev1.Pod, f issue.Issue, kind string) (issue.Issue, string) {
	var step references.Use
	switch {
	case kind == "volume", strings.HasPrefix(kind, unschedulableKind):
		step = references.ToSchedule
	case kind == "starting":
		step = references.ToMount
	case kind == "CreateContainerConfigError":
		step = references.ToStart
	default:
		return f, kind
	}
	for _, b := range references.Follow(&e.Cluster, references.OfPod(p.Namespace, &p.Spec)) {
		if b.Use == step && !b.Optional {
			b = b.WithSettings(e.Config)
			f.Cause = b.Cause()
			f.Next = slices.Concat(b.Advice, f.Next)
			return f, missingKind + b.Key()
		}
	}
	return f, kind
}

// checkReferences reports the broken references that hold up no pod yet. They join the findings of the pods
// that wait for the same object.
func checkReferences(e observe.Evidence, g *issue.Groups) {
	for i := range e.Cluster.Claims {
		checkClaimReferences(e, g, &e.Cluster.Claims[i])
	}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if !references.MayStart(p) || !observe.OverdueObject(e, p) {
			continue
		}
		links := references.OfPod(p.Namespace, &p.Spec)
		if p.Spec.NodeName != "" { // it has its claims
			links = slices.DeleteFunc(links, func(l references.Link) bool { return l.Use == references.ToSchedule })
		}
		consequence := "will not start again"
		if p.Status.Phase == corev1.PodPending {
			consequence = "cannot start"
		}
		for _, b := range references.Follow(&e.Cluster, links) {
			addBreak(g, b.WithSettings(e.Config), e.OwnerOf(p), consequence)
		}
	}
	for _, t := range references.Templates(&e.Cluster) {
		if !observe.OverdueObject(e, t) {
			continue
		}
		for _, b := range references.Follow(&e.Cluster, t.Links()) {
			addBreak(g, b.WithSettings(e.Config), objects.NameOf(t.Kind, t), "will fail at its next run")
		}
	}
}

// addBreak adds the finding about a broken link of a workload, unless it already has one for that cause.
func addBreak(g *issue.Groups, b references.Break, workload objects.Name, consequence string) {
	key := missingKind + b.Key()
	f := issue.NewWarning(issue.SubjectPods, workload.String()+" "+consequence, b.Cause(), b.Advice...)
	if b.Optional {
		key = "optional " + key
		f.Level = issue.Note
		f.Text = workload.String() + " has a broken reference that is optional or not in use"
		f.Next = nil
	}
	f.About = workload
	isPackaged := workload.Namespace == metav1.NamespaceSystem || workload.Namespace == routing.Namespace
	isByDesign := b.Optional && isPackaged // users may add these objects
	if !isByDesign && !g.HasName(key, workload) {
		g.Add(key, f)
	}
}

// checkClaimReferences reports a claim without a pending pod that lacks its class or its volume.
func checkClaimReferences(e observe.Evidence, g *issue.Groups, c *corev1.PersistentVolumeClaim) {
	breaks := references.Follow(&e.Cluster, references.OfClaim(c))
	if len(breaks) == 0 || !IsUnbound(e, c) || UsedByPendingPod(e, c) {
		return
	}
	g.Add(missingKind+breaks[0].Key(), UnboundClaim(e, c))
}

// UnboundClaim returns the finding about a claim that should have a volume by now.
func UnboundClaim(e observe.Evidence, c *corev1.PersistentVolumeClaim) issue.Issue {
	name := objects.NameOf(references.Claim, c)
	cause, next := unboundCause(e, c)
	f := issue.NewProblem(issue.SubjectVolumes, name.String()+" is not bound", cause, slices.Concat(next, []string{suggest.Describe("pvc", c)})...)
	f.About = name
	return f
}
