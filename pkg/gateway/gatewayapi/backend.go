package gatewayapi

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Values of appProtocol in the port of a Service.
const (
	appProtocolH2C = "kubernetes.io/h2c"
)

// backend returns the backend of a reference. An invalid one answers requests with the status 500,
// and the problem is reported by the route.
func (c *compiler) backend(from referrer, ref gatewayv1.BackendObjectReference, into *compiled) (b routing.Backend, valid bool) {
	namespace, name := string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(from.namespace))), string(ref.Name)
	port, p := c.servicePort(from, ref, namespace, name)
	if !p.none() {
		into.references = cmp.Or(into.references, p)
		return routing.Backend{Namespace: namespace, Service: name, Status: 500}, false
	}
	into.services = append(into.services, key(namespace, name))
	b = routing.Backend{Namespace: namespace, Service: name, PortName: port.Name}
	policy := c.policies.of(namespace, name, port.Name)
	switch {
	case policy == nil:
		if ptr.Deref(port.AppProtocol, "") == appProtocolH2C || from.kind == "GRPCRoute" {
			b.Protocol = routing.BackendH2C
		}
	case policy.tls == nil: // connections without TLS would expose data
		b.Status = 500
	default:
		b.TLS = policy.tls
	}
	return b, true
}

// servicePort returns the port of a Service.
func (c *compiler) servicePort(from referrer, ref gatewayv1.BackendObjectReference, namespace, name string) (corev1.ServicePort, problem) {
	if group, kind := ptr.Deref(ref.Group, ""), ptr.Deref(ref.Kind, "Service"); group != "" || kind != "Service" {
		return corev1.ServicePort{}, because(gatewayv1.RouteReasonInvalidKind, "%s %s is not supported; use a Service", kind, name)
	}
	if !c.permitted(from, "Service", namespace, name) {
		return corev1.ServicePort{}, because(gatewayv1.RouteReasonRefNotPermitted, "no ReferenceGrant in namespace %s permits the Service %s", namespace, name)
	}
	service := c.readService(namespace, name)
	if service == nil {
		return corev1.ServicePort{}, because(gatewayv1.RouteReasonBackendNotFound, "Service %s/%s does not exist", namespace, name)
	}
	if service.Spec.Type == corev1.ServiceTypeExternalName {
		return corev1.ServicePort{}, because(gatewayv1.RouteReasonInvalidKind, "Service %s/%s has the type ExternalName, which routes of the Gateway API cannot use", namespace, name)
	}
	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
		return p.Port == ptr.Deref(ref.Port, 0) && (p.Protocol == corev1.ProtocolTCP || p.Protocol == "")
	})
	if i < 0 {
		return corev1.ServicePort{}, because(gatewayv1.RouteReasonBackendNotFound, "Service %s/%s has no TCP port %d", namespace, name, ptr.Deref(ref.Port, 0))
	}
	return service.Spec.Ports[i], problem{}
}

// readService returns a Service or nil, and notes that the current route depends on it.
func (c *compiler) readService(namespace, name string) *corev1.Service {
	c.current.services = append(c.current.services, key(namespace, name))
	return c.state.Service(namespace, name)
}
