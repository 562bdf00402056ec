package traefik

import (
	"fmt"
	"strings"
)

// The ends of messages about what the gateway lacks.
const (
	RunReal = "run the real Traefik (examples/addons/traefik.yaml, docs/reference/addons.md#traefik)"
	UseACME = "certificates come from the internal CA until you set gateway.acme.email, and gateway.acme.dns for DNS-01"
)

// Instead returns what replaces a kind of Traefik that the gateway lacks.
func Instead(kind string) string {
	return map[string]string{
		"IngressRouteTCP": "use a Service of type LoadBalancer, or a TLSRoute for HostSNI on port 443, or ",
		"IngressRouteUDP": "use a Service of type LoadBalancer, or ",
		"MiddlewareTCP":   "use loadBalancerSourceRanges of a Service, or ",
		"TraefikService":  "list the Services with their weights in the route, or ",
		"TLSOption":       "remove it if TLS 1.2 and 1.3 without client certificates suffice, or ",
	}[kind] + RunReal
}

// Referrer is a kind of objects in a namespace, as in a ReferenceGrant.
type Referrer struct{ Kind, Namespace string }

// Group returns the API group of the kind.
func (r Referrer) Group() string {
	if r.Kind == "Ingress" {
		return "networking.k8s.io"
	}
	return Group
}

// HasGroup reports whether a ReferenceGrant may name the kind with an API group.
func (r Referrer) HasGroup(group string) bool {
	return strings.Replace(group, OldGroup, Group, 1) == r.Group()
}

// CheckReference returns an error unless objects may use a Service.
func (o Objects) CheckReference(from Referrer, namespace, service string) error {
	err := fmt.Errorf("%s/%s is not a Service in the namespace of the %s", namespace, service, from.Kind)
	switch {
	case namespace == from.Namespace:
		return nil
	case o.Permits == nil:
		return err
	case o.Permits(from, namespace, service):
		return nil
	}
	return fmt.Errorf(`%w: set gateway.allowCrossNamespace, or create a ReferenceGrant in %s with from: [{group: %s, kind: %s, namespace: %s}] and to: [{group: "", kind: Service}]`,
		err, namespace, from.Group(), from.Kind, from.Namespace)
}
