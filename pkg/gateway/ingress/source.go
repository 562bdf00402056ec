package ingress

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// source is an Ingress, or an IngressRoute with the result of ingressOf.
type source struct {
	*networkingv1.Ingress
	route *traefik.IngressRoute // or nil
}

// sourceOf returns the source for an object of an informer. Its Ingress is nil if the object is.
func sourceOf(o any) source {
	if r, ok := o.(*traefik.IngressRoute); ok {
		return source{ingressOf(r), r}
	}
	in, _ := o.(*networkingv1.Ingress)
	return source{Ingress: in}
}

func (s source) reference() corev1.ObjectReference {
	o := corev1.ObjectReference{APIVersion: networkingv1.SchemeGroupVersion.String(), Kind: ingressKind, Namespace: s.Namespace, Name: s.Name, UID: s.UID}
	if s.route != nil {
		o.APIVersion, o.Kind = s.route.Group+"/"+traefik.Version, traefik.IngressRouteKind
	}
	return o
}

func (s source) key() string { return key(s.reference().Kind, s.Namespace, s.Name) }

// className returns the name of the class, or "". An Ingress without one has the newest default class,
// as in the API server for new Ingresses.
func (s source) className(classes []*networkingv1.IngressClass) string {
	if s.route != nil {
		return cmp.Or(s.route.Spec.IngressClassName, s.route.Annotations[classAnnotation], traefikClass)
	}
	if s.Spec.IngressClassName != nil {
		return *s.Spec.IngressClassName
	}
	if name, annotated := s.Annotations[classAnnotation]; annotated {
		return name
	}
	newest := &networkingv1.IngressClass{}
	for _, c := range classes {
		if c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" && (newest.Name == "" || newest.CreationTimestamp.Before(&c.CreationTimestamp)) {
			newest = c
		}
	}
	return newest.Name
}

// class returns the class, and whether the gateway serves the object.
func (s source) class(classes []*networkingv1.IngressClass) (class, bool) {
	c, served := classNamed(s.className(classes), classes)
	if s.route != nil {
		c.name, c.declared = traefikClass, false
	}
	return c, served && s.DeletionTimestamp == nil
}
