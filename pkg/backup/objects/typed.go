package objects

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// Typed returns an object of a built-in kind with its Go type, and any other object as it is.
func (o Object) Typed() runtime.Object {
	typed, err := scheme.Scheme.ConvertToVersion(o.Unstructured, o.GroupVersionKind().GroupVersion())
	if err != nil {
		return o.Unstructured
	}
	return typed
}

// AllTyped returns the result of Typed for each object that could be decoded.
func AllTyped(list []Object) (typed []runtime.Object) {
	for _, o := range list {
		if o.Err == nil {
			typed = append(typed, o.Typed())
		}
	}
	return typed
}
