package objects

import (
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AlertsAnnotation silences the alerts about an application, or about all of a namespace.
const AlertsAnnotation = "kelp.io/alerts"

// Silenced reports whether the owner of an object wants no alerts about it. The doctor reports an
// invalid value, which silences nothing.
func Silenced(o metav1.Object) bool {
	wanted, err := strconv.ParseBool(o.GetAnnotations()[AlertsAnnotation])
	return err == nil && !wanted
}
