package ingress

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/traefik"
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
		o.APIVersion, o.Kind = traefik.GroupVersion.String(), traefik.IngressRouteKind
	}
	return o
}

func (s source) key() string { return key(s.reference().Kind, s.Namespace, s.Name) }

// class returns the class, and whether the gateway serves the object.
func (s source) class(classes []*networkingv1.IngressClass) (class, bool) {
	if s.route != nil {
		return class{name: traefikClass}, servesRoute(s.route, classes)
	}
	c, served := classOf(s.Ingress, classes)
	return c, served && s.DeletionTimestamp == nil
}
