package references

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// OfIngress returns the link to the class of an Ingress. A class without a name means the default class.
func OfIngress(in *networkingv1.Ingress) Link {
	class := ptr.Deref(in.Spec.IngressClassName, in.Annotations["kubernetes.io/ingress.class"])
	return Link{To: objects.Name{Kind: IngressClass, Name: class}, Use: ToCall}
}

// OfRoute returns the links that may have caused a problem of an Ingress, a route or a Gateway.
func OfRoute(route objects.RouteProblem, problem string) (list []Link) {
	for _, r := range route.Unresolved {
		_, isKnownKind := kinds[r.Kind] // a newer leader may report others
		if r.Problem == problem && isKnownKind {
			list = append(list, Link{To: targetOf(r), Part: r.Port, Use: ToCall})
		}
	}
	return list
}

func targetOf(r routing.Reference) objects.Name {
	return objects.Name{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}
}

// findUnresolved is the lookup for the kinds that only routes refer to. Their reports say what is missing.
func findUnresolved(c *objects.Cluster, link Link) target {
	for _, route := range c.Routes {
		for _, r := range route.Unresolved {
			if targetOf(r) == link.To {
				return target{isMissing: true}
			}
		}
	}
	return target{}
}

// IngressClassOf returns the target of a link to an IngressClass, or nil.
func IngressClassOf(c *objects.Cluster, link Link) *networkingv1.IngressClass {
	for i := range c.IngressClasses {
		class := &c.IngressClasses[i]
		standsIn := link.To.Name == "" && class.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"
		if class.Name == link.To.Name || standsIn {
			return class
		}
	}
	return nil
}

func findIngressClass(c *objects.Cluster, link Link) target {
	return target{isMissing: IngressClassOf(c, link) == nil}
}

// missingIngressClass gives only the advice that does not depend on the object.
func missingIngressClass(c *objects.Cluster, link Link) Break {
	var classes []string
	for i := range c.IngressClasses {
		classes = append(classes, c.IngressClasses[i].Name)
	}
	available := " (available: " + strings.Join(classes, ", ") + ")"
	b := Break{Link: link, Advice: []string{"install an ingress controller that provides the class"}}
	switch class := link.To.Name; {
	case len(classes) == 0 && class == "":
		b.Fault = "the cluster has no IngressClass, so no ingress controller is installed"
	case len(classes) == 0:
		b.Fault = fmt.Sprintf("IngressClass %q does not exist, and the cluster has no other IngressClass", class)
	case class == "":
		b.Fault = "it has no ingressClassName, and no IngressClass is the default" + available
	default:
		b.Fault = fmt.Sprintf("IngressClass %q does not exist%s", class, available)
	}
	return b
}

func missingGatewayClass(_ *objects.Cluster, link Link) Break {
	return Break{
		Link:   link,
		Fault:  fmt.Sprintf("GatewayClass %q does not exist", link.To.Name),
		Advice: []string{"install the controller of that class, or set gatewayClassName: kelp in the Gateway"},
	}
}

func missingController(c *objects.Cluster, link Link) Break {
	b := missingGatewayClass(c, link)
	b.Fault = fmt.Sprintf("no controller serves the GatewayClass %q", link.To.Name)
	return b
}

// OfLogins returns the links of a site to the Services that decide about its requests. A host with two labels names
// a Service only if the second is a namespace.
func OfLogins(c *objects.Cluster, w objects.Website) (list []Link) {
	for _, origin := range w.Logins {
		u, err := url.Parse(origin)
		if err != nil { // the gateway reports that
			continue
		}
		parts := strings.Split(strings.ToLower(strings.TrimSuffix(u.Hostname(), ".")), ".")
		isFull := len(parts) > 2 && parts[2] == "svc"
		isShort := len(parts) == 2 && slices.ContainsFunc(c.Namespaces, func(n corev1.Namespace) bool { return n.Name == parts[1] })
		if !isFull && !isShort {
			continue
		}
		port := "80"
		if u.Scheme == "https" {
			port = "443"
		}
		list = append(list, Link{To: objects.Name{Kind: Service, Namespace: parts[1], Name: parts[0]}, Part: cmp.Or(u.Port(), port), Use: ToCall})
	}
	return list
}
