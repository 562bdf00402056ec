package gatewayapi

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/addons/servicelb"
)

// maxAddresses is the maximum number of addresses in the status of a Gateway.
const maxAddresses = 16

// place determines the addresses of a Gateway and the ports of its listeners.
func (c *compiler) place(g *gateway) {
	requested, refused := requestedAddress(g)
	if g.parameters = cmp.Or(g.parameters, refused); !g.parameters.none() || !g.address.none() {
		return
	}
	requested = cmp.Or(requested, c.annotatedAddress(g))
	own := c.hasOwnAddress(g, requested)
	if requested != "" && !own && !slices.Contains(ingressOf(c.ports.shared), requested) {
		g.address = because(gatewayv1.GatewayReasonAddressNotUsable, "%s is neither an address of the nodes nor in network.loadBalancerAddresses: add it to that setting, and restart kelp on all machines", requested)
		return
	}
	site := site{gateway: g, own: own}
	if own {
		site.requested = requested
	}
	var addresses []string
	for _, l := range g.listeners {
		if !l.usable() {
			continue
		}
		service := c.ports.open(site, l)
		if service == nil {
			continue
		}
		found := ingressOf(service)
		if len(found) == 0 {
			l.pending = because(gatewayv1.ListenerReasonPending, "%s", whyPending(service))
		}
		addresses = append(addresses, found...)
	}
	if requested != "" && slices.Contains(addresses, requested) {
		addresses = []string{requested}
	}
	slices.Sort(addresses)
	for _, a := range slices.Compact(addresses) {
		kind := gatewayv1.HostnameAddressType
		if _, err := netip.ParseAddr(a); err == nil {
			kind = gatewayv1.IPAddressType
		}
		g.addresses = append(g.addresses, gatewayv1.GatewayStatusAddress{Type: &kind, Value: a})
	}
	g.addresses = g.addresses[:min(len(g.addresses), maxAddresses)]
}

// requestedAddress returns the address in the specification of a Gateway, if there is one.
func requestedAddress(g *gateway) (requested string, refused problem) {
	for _, a := range g.Spec.Addresses {
		switch {
		case ptr.Deref(a.Type, gatewayv1.IPAddressType) != gatewayv1.IPAddressType:
			return "", because(gatewayv1.GatewayReasonUnsupportedAddress, "the address type %s is not supported; use IPAddress", *a.Type)
		case requested != "" && a.Value != "":
			g.address = because(gatewayv1.GatewayReasonAddressNotUsable, "a Gateway can request one address; remove the others")
		case a.Value != "":
			requested = a.Value
		}
	}
	return requested, problem{}
}

// annotatedAddress returns the address that a Gateway requests for its Service, or "". On the shared
// addresses, an internal Gateway would be public. One that is served elsewhere stays until it can move.
func (c *compiler) annotatedAddress(g *gateway) string {
	requested := cmp.Or(servicelb.AnnotatedAddresses(ptr.Deref(g.Spec.Infrastructure, gatewayv1.GatewayInfrastructure{}).Annotations)...)
	hasIt := slices.ContainsFunc(g.Status.Addresses, func(a gatewayv1.GatewayStatusAddress) bool { return a.Value == requested })
	if len(g.Status.Addresses) == 0 || hasIt || c.hasOwnAddress(g, requested) {
		return requested
	}
	return ""
}

// hasOwnAddress reports whether a Gateway has an address that it does not share. A Gateway that has
// addresses of the nodes keeps them.
func (c *compiler) hasOwnAddress(g *gateway, requested string) bool {
	inPool := func(text string) bool {
		a, err := netip.ParseAddr(text)
		shared := slices.Contains(ingressOf(c.ports.shared), text)
		return err == nil && !shared && slices.ContainsFunc(c.state.Addresses, func(r addressRange) bool { return r.Contains(a) })
	}
	switch {
	case len(c.state.Addresses) == 0:
		return false
	case requested != "":
		return inPool(requested)
	case c.ports.exhausted(g):
		return false
	}
	return len(g.Status.Addresses) == 0 || slices.ContainsFunc(g.Status.Addresses, func(a gatewayv1.GatewayStatusAddress) bool { return inPool(a.Value) })
}

// ingressOf returns the load balancer addresses of a Service.
func ingressOf(s *corev1.Service) []string {
	var list []string
	if s != nil {
		for _, i := range s.Status.LoadBalancer.Ingress {
			list = append(list, i.IP+i.Hostname) // one of them is empty
		}
	}
	return list
}

// whyPending returns why a Service has no address.
func whyPending(s *corev1.Service) string {
	if conflict := meta.FindStatusCondition(s.Status.Conditions, corev1.LoadBalancerPortsError); conflict != nil && conflict.Status == metav1.ConditionTrue {
		return conflict.Message
	}
	return "Service " + keyOf(s) + " has no load balancer address yet"
}

// exhausted reports whether there was no free address for a Gateway.
func (p *ports) exhausted(g *gateway) bool {
	for _, s := range p.existing {
		conflict := meta.FindStatusCondition(s.Status.Conditions, corev1.LoadBalancerPortsError)
		if s.Annotations[servicelb.OwnAddress] == g.parent() && conflict != nil && conflict.Reason == servicelb.ReasonNoAddress {
			return true
		}
	}
	return false
}
