package ingress

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/addons/gateway/traefik"
)

// classAnnotation is the predecessor of ingressClassName. Charts still use it.
const classAnnotation = "kubernetes.io/ingress.class"

// Classes that behave like the controller of that name. kelp creates no IngressClass for them, so a chart
// can bring its own.
const (
	nginxClass   = "nginx"
	traefikClass = "traefik"
)

// traefikController is the controller in the IngressClass of a real Traefik.
const traefikController = "traefik.io/ingress-controller"

// createClass is the problem of an object whose class does not exist.
const createClass = "it is not served until you create the IngressClass %q with the controller " + routing.ControllerName

// class is a class that kelp serves.
type class struct {
	name string
	// declared is set if an IngressClass assigns it to kelp.
	declared bool
}

// classNamed returns a class, and whether kelp serves it.
func classNamed(name string, classes []*networkingv1.IngressClass) (class, bool) {
	if i := slices.IndexFunc(classes, func(c *networkingv1.IngressClass) bool { return c.Name == name }); i >= 0 {
		return class{name, true}, classes[i].Spec.Controller == routing.ControllerName
	}
	// The real controller also serves the name if its IngressClass has another one.
	controller := map[string]string{nginxClass: "k8s.io/ingress-nginx", traefikClass: traefikController}[name]
	return class{name: name}, controller != "" && !slices.ContainsFunc(classes, func(c *networkingv1.IngressClass) bool { return c.Spec.Controller == controller })
}

// classOf returns the class of an Ingress, and whether kelp serves it. Without a class, the newest
// default class applies, as in the API server for new Ingresses.
func classOf(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) (class, bool) {
	if in.Spec.IngressClassName != nil {
		return classNamed(*in.Spec.IngressClassName, classes)
	}
	if name, annotated := in.Annotations[classAnnotation]; annotated {
		return classNamed(name, classes)
	}
	var newest *networkingv1.IngressClass
	for _, c := range classes {
		if c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" && (newest == nil || newest.CreationTimestamp.Before(&c.CreationTimestamp)) {
			newest = c
		}
	}
	if newest == nil {
		return class{}, false
	}
	return classNamed(newest.Name, classes)
}

// Serves reports whether the gateway serves an Ingress in a cluster with these classes.
func Serves(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	_, served := classOf(in, classes)
	return served && in.DeletionTimestamp == nil
}

// classOfRoute returns the name of the class of an IngressRoute.
func classOfRoute(r *traefik.IngressRoute) string {
	return cmp.Or(r.Spec.IngressClassName, r.Annotations[classAnnotation], traefikClass)
}

// servesRoute reports whether the gateway serves an IngressRoute.
func servesRoute(r *traefik.IngressRoute, classes []*networkingv1.IngressClass) bool {
	_, served := classNamed(classOfRoute(r), classes)
	return served && r.DeletionTimestamp == nil
}

// aboutAccess matches the annotations that can limit access.
var aboutAccess = regexp.MustCompile(`/(auth-.*|(white|allow|deny)list-source-range|satisfy|.*-snippet|router\.middlewares|router\.tls\.options)$`)

// foreignPrefix returns the prefix of the annotations that the controller of the class ignores, or "".
func (c class) foreignPrefix() string {
	return map[string]string{nginxClass: traefikPrefix, traefikClass: nginxPrefix}[c.name]
}

// dropForeign removes the annotations that the controller of the class ignores. Those that limit access
// stay. So do all in a declared class: its Ingresses may have been written for kelp.
func (a *annotations) dropForeign(c class) {
	prefix := c.foreignPrefix()
	if prefix == "" {
		return
	}
	a.all = maps.Clone(a.all)
	var dropped, kept []string
	for _, name := range slices.Sorted(maps.Keys(a.all)) {
		switch {
		case !strings.HasPrefix(name, prefix):
		case c.declared || aboutAccess.MatchString(name):
			kept = append(kept, name)
		default:
			dropped = append(dropped, name)
			delete(a.all, name)
		}
	}
	if len(dropped) > 0 {
		a.problemf("annotations that have no effect in the class %s, as with that controller: %s", c.name, strings.Join(dropped, ", "))
	}
	if len(kept) > 0 {
		a.problemf("annotations that kelp applies, although the controller %s ignores them: %s", c.name, strings.Join(kept, ", "))
	}
}
