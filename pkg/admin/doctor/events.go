package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// newestEvent returns the message of the newest matching event about an object, or "".
func newestEvent(e Evidence, kind string, o metav1.Object, matches func(*corev1.Event) bool) string {
	var newest *corev1.Event
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		about := v.InvolvedObject
		if about.Kind == kind && about.Namespace == o.GetNamespace() && about.Name == o.GetName() && matches(v) && (newest == nil || eventTime(v).After(eventTime(newest))) {
			newest = v
		}
	}
	if newest == nil {
		return ""
	}
	return newest.Message
}

// eventTime returns when an event occurred last.
func eventTime(v *corev1.Event) time.Time {
	switch {
	case v.Series != nil && !v.Series.LastObservedTime.IsZero():
		return v.Series.LastObservedTime.Time
	case !v.LastTimestamp.IsZero():
		return v.LastTimestamp.Time
	case !v.EventTime.IsZero():
		return v.EventTime.Time
	}
	return v.CreationTimestamp.Time
}

const (
	// failedCreate is the reason of events about pods that a controller failed to create.
	failedCreate = "FailedCreate"
	// maxEventAge is the age up to which these events count. Controllers retry with back-off.
	maxEventAge = 15 * time.Minute
)

// checkCreation reports controllers that cannot create pods.
func checkCreation(e Evidence, g *groups) {
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		o := v.InvolvedObject
		if v.Reason != failedCreate || e.Now.Sub(eventTime(v)) > maxEventAge || replicasComplete(e, o) || createdSince(e, o, eventTime(v)) {
			continue
		}
		_, cause, found := strings.Cut(v.Message, "is forbidden: ")
		if !found {
			cause = v.Message
		}
		next := []string{kubectl(v, "get", "events", "--field-selector=reason="+failedCreate)}
		if strings.Contains(cause, "exceeded quota") {
			next = append(next, kubectl(v, "describe", "resourcequota"))
		}
		kind, _, _ := strings.Cut(cause, ",") // the rest has numbers that change
		key := o.Namespace + "/" + o.Name + " " + kind
		if g.byKey[key] != nil { // each attempt has its own event
			continue
		}
		g.add(key, problem(subjectPods, fmt.Sprintf("%s %s/%s cannot create pods", strings.ToLower(o.Kind), o.Namespace, o.Name), cause, next...))
	}
}

// replicasComplete reports whether an object is a ReplicaSet whose Deployment has all pods by now,
// or no longer exists.
func replicasComplete(e Evidence, o corev1.ObjectReference) bool {
	if o.Kind != "ReplicaSet" {
		return false
	}
	for _, d := range e.Cluster.Deployments {
		if d.Namespace == o.Namespace && o.Name[:max(0, strings.LastIndexByte(o.Name, '-'))] == d.Name {
			return d.Spec.Replicas == nil || d.Status.Replicas >= *d.Spec.Replicas
		}
	}
	return true
}

// createdSince reports whether a controller has created a pod after a failure.
func createdSince(e Evidence, o corev1.ObjectReference, failure time.Time) bool {
	return slices.ContainsFunc(e.Cluster.Pods, func(p corev1.Pod) bool {
		return p.Namespace == o.Namespace && p.CreationTimestamp.After(failure) &&
			slices.ContainsFunc(p.OwnerReferences, func(r metav1.OwnerReference) bool { return r.Kind == o.Kind && r.Name == o.Name })
	})
}
