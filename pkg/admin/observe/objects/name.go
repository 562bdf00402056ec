package objects

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Name identifies an object. Namespace is empty for kinds that have none.
type Name struct{ Kind, Namespace, Name string }

// String returns the name as it is written in a sentence, such as Deployment shop/web.
func (n Name) String() string {
	return strings.TrimSpace(n.Kind + " " + strings.TrimPrefix(n.Namespace+"/"+n.Name, "/"))
}

// ID returns the name as alerts and metrics have it, such as Deployment/shop/web.
func (n Name) ID() string {
	if n.Namespace == "" {
		return n.Name
	}
	return n.Kind + "/" + n.Namespace + "/" + n.Name
}

// ControllerOf returns the controller of an object, or the zero value.
func ControllerOf(o metav1.Object) metav1.OwnerReference {
	if ref := metav1.GetControllerOfNoCopy(o); ref != nil {
		return *ref
	}
	return metav1.OwnerReference{}
}

// Serves reports whether a Service selects pods with these labels.
func Serves(s *corev1.Service, podLabels labels.Set) bool {
	return len(s.Spec.Selector) > 0 && labels.ValidatedSetSelector(s.Spec.Selector).Matches(podLabels)
}

// NameOf returns the name of an object of a kind.
func NameOf(kind string, o metav1.Object) Name {
	return Name{Kind: kind, Namespace: o.GetNamespace(), Name: o.GetName()}
}

// LastWrite returns the newest time that an object records of any manager, with or without its status.
func LastWrite(o metav1.Object, withStatus bool) time.Time {
	last := o.GetCreationTimestamp().Time
	for _, entry := range o.GetManagedFields() {
		if entry.Time != nil && entry.Time.After(last) && (withStatus || entry.Subresource == "") {
			last = entry.Time.Time
		}
	}
	return last
}
