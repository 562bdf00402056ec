package ingress

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// classAnnotation is the predecessor of ingressClassName. Charts still use it.
const classAnnotation = "kubernetes.io/ingress.class"

// Classes that behave like the controller of that name. kelp creates an IngressClass only for its own, so
// a chart can bring the others.
const (
	kelpClass    = "kelp"
	nginxClass   = "nginx"
	traefikClass = "traefik"
)

// Controllers in the IngressClasses of a real ingress-nginx and Traefik.
const (
	nginxController   = "k8s.io/ingress-nginx"
	traefikController = "traefik.io/ingress-controller"
)

// class is a class that kelp serves.
type class struct {
	// name selects the behavior.
	name string
	// declared is set if an IngressClass has the controller of the gateway, and selects no behavior.
	declared bool
	// sources are the CIDRs of its clients. Empty is all.
	sources []string
	// invalid is set if its requests must be rejected.
	invalid error
}

// is reports whether the class behaves like a controller in all respects. A declared one does not:
// kelp has served its Ingresses before it knew that controller's rules.
func (c class) is(name string) bool { return c.name == name && !c.declared }

// classNamed returns a class, and whether kelp serves it.
func classNamed(name string, classes []*networkingv1.IngressClass) (class, bool) {
	switch c := classObject(name, classes); {
	case c == nil:
		// The real controller also serves the name if its IngressClass has another one.
		controller := map[string]string{nginxClass: nginxController, traefikClass: traefikController}[name]
		return class{name: name}, controller != "" && !hasForeign(controller, classes)
	case isForeign(c):
		return class{name: name}, false
	case c.Spec.Controller == routing.ControllerName && c.Annotations[likeAnnotation]+c.Annotations[fromAnnotation] == "":
		return class{name: name, declared: true}, true
	default:
		return migrated(c), true
	}
}

// classObject returns the IngressClass with a name, or nil.
func classObject(name string, classes []*networkingv1.IngressClass) *networkingv1.IngressClass {
	return find(classes, "", name)
}

// hasForeign reports whether a controller has an IngressClass that kelp has not taken over.
func hasForeign(controller string, classes []*networkingv1.IngressClass) bool {
	return slices.ContainsFunc(classes, func(c *networkingv1.IngressClass) bool { return c.Spec.Controller == controller && isForeign(c) })
}

// Serves reports whether the gateway serves an Ingress in a cluster with these classes.
func Serves(in *networkingv1.Ingress, classes []*networkingv1.IngressClass) bool {
	_, served := source{Ingress: in}.class(classes)
	return served
}

// limitToClass limits all rules to the clients of the class.
func (c *compiler) limitToClass() {
	if c.class.invalid != nil {
		c.rejectf("%s", c.class.invalid)
	}
	for i := 0; len(c.class.sources) > 0 && i < len(c.route.Rules); i++ {
		c.route.Rules[i].Steps = slices.Concat([]routing.Step{{AllowedSources: c.class.sources}}, c.route.Rules[i].Steps)
	}
}
