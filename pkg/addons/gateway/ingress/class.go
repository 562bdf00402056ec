package ingress

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// classAnnotation is the predecessor of ingressClassName. Charts still use it.
const classAnnotation = "kubernetes.io/ingress.class"

// serves reports whether kelp serves an Ingress. Without a class, the newest default class applies,
// as in the API server for new Ingresses.
func serves(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	name, annotated := in.Annotations[classAnnotation]
	if in.Spec.IngressClassName != nil {
		name = *in.Spec.IngressClassName
	}
	if in.Spec.IngressClassName != nil || annotated {
		return slices.ContainsFunc(classes, func(c *networkingv1.IngressClass) bool {
			return c.Name == name && c.Spec.Controller == routing.ControllerName
		})
	}
	var newest *networkingv1.IngressClass
	for _, c := range classes {
		if c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" && (newest == nil || newest.CreationTimestamp.Before(&c.CreationTimestamp)) {
			newest = c
		}
	}
	return newest != nil && newest.Spec.Controller == routing.ControllerName
}
