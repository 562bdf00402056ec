package evidence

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
		about := v.InvolvedObject
		if about.Kind == kind && about.Namespace == o.GetNamespace() && about.Name == o.GetName() && matches(v) && (newest == nil || EventTime(v).After(EventTime(newest))) {
			newest = v
		}
	}
	if newest == nil {
		return ""
	}
	return newest.Message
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
