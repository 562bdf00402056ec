package observe

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NewestEvent returns the message of the newest matching event about an object, or "".
func NewestEvent(e Evidence, kind string, o metav1.Object, matches func(*corev1.Event) bool) string {
	var newest *corev1.Event
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		if v.InvolvedObject.Kind != kind || !IsAbout(v, o) || !matches(v) {
			continue
		}
		if newest == nil || EventTime(v).After(EventTime(newest)) {
			newest = v
		}
	}
	if newest == nil {
		return ""
	}
	return newest.Message
}

// IsAbout reports whether an event names an object, and not an earlier one with the same name. It does
// not compare their kinds.
func IsAbout(v *corev1.Event, o metav1.Object) bool {
	about := v.InvolvedObject
	if about.Namespace != o.GetNamespace() || about.Name != o.GetName() {
		return false
	}
	// The kubelet has IDs of its own for its node and its static pods.
	_, static := o.GetAnnotations()[corev1.MirrorPodAnnotationKey]
	return about.UID == o.GetUID() || about.UID == "" || about.Kind == "Node" || static
}

// EventTime returns when an event occurred last.
func EventTime(v *corev1.Event) time.Time {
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
