package workloads

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

const (
	// failedCreate is the reason of events about pods that a controller failed to create.
	failedCreate = "FailedCreate"
	// maxEventAge is the age up to which these events count. Controllers retry with back-off.
	maxEventAge = 15 * time.Minute
)

// checkCreation reports controllers that cannot create pods, and returns their workloads.
func checkCreation(e observe.Evidence, g *issue.Groups) (reported []objects.Name) {
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		o := v.InvolvedObject
		if v.Reason != failedCreate || e.Now.Sub(observe.EventTime(v)) > maxEventAge || replicasComplete(e, o) || createdSince(e, o, observe.EventTime(v)) {
			continue
		}
		_, cause, found := strings.Cut(v.Message, "is forbidden: ")
		if !found {
			cause = v.Message
		}
		next := []string{suggest.Kubectl(v, "get", "events", "--field-selector=reason="+failedCreate)}
		if strings.Contains(cause, "exceeded quota") {
			next = append(next, suggest.Kubectl(v, "describe", "resourcequota"))
		}
		kind, _, _ := strings.Cut(cause, ",") // the rest has numbers that change
		key := o.Namespace + "/" + o.Name + " " + kind
		if g.Has(key) { // each attempt has its own event
			continue
		}
		f := issue.NewProblem(issue.SubjectPods, fmt.Sprintf("%s %s/%s cannot create pods", strings.ToLower(o.Kind), o.Namespace, o.Name), cause, next...)
		if inOwnNamespace(v) {
			f.About = objects.Name{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
			reported = append(reported, e.Graph().WorkloadOf(f.About))
		}
		g.Add(key, f)
	}
	return reported
}

// replicasComplete reports whether an object is a ReplicaSet whose Deployment has all pods by now,
// or no longer exists.
func replicasComplete(e observe.Evidence, o corev1.ObjectReference) bool {
	if o.Kind != "ReplicaSet" {
		return false
	}
	for _, d := range e.Cluster.Deployments {
		if d.Namespace == o.Namespace && stem(o.Name) == d.Name {
			return d.Spec.Replicas == nil || d.Status.Replicas >= *d.Spec.Replicas
		}
	}
	return true
}

// createdSince reports whether a controller has created a pod after a failure.
func createdSince(e observe.Evidence, o corev1.ObjectReference, failure time.Time) bool {
	return slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool {
		return p.Namespace == o.Namespace && p.CreationTimestamp.After(failure) &&
			slices.ContainsFunc(p.OwnerReferences, func(r metav1.OwnerReference) bool {
				ofCronJob := o.Kind == "CronJob" && r.Kind == "Job" && stem(r.Name) == o.Name
				isSame := r.Kind == o.Kind && r.Name == o.Name
				return ofCronJob || isSame
			})
	})
}
