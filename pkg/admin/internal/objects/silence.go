package objects

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AlertsAnnotation silences the alerts about an application, or about all of a namespace.
const AlertsAnnotation = "kelp.io/alerts"

// Silenced reports whether the owner of an object wants no alerts about it.
func Silenced(o metav1.Object) bool { return silenceIs(o, "false", "off", "no") }

// CheckSilence returns an error if the annotation of an object has a value that means nothing.
func CheckSilence(o metav1.Object) error {
	value, set := o.GetAnnotations()[AlertsAnnotation]
	if !set || Silenced(o) || silenceIs(o, "true", "on", "yes") {
		return nil
	}
	return fmt.Errorf(`%s is %.40q: use "false" to silence the alerts`, AlertsAnnotation, value)
}

func silenceIs(o metav1.Object, values ...string) bool {
	return slices.Contains(values, strings.ToLower(strings.TrimSpace(o.GetAnnotations()[AlertsAnnotation])))
}
