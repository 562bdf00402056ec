package gatewayapi

import (
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// tlsRules compiles the rules of a TLSRoute. The share of an invalid backend is rejected.
func (c *compiler) tlsRules(r *gatewayv1.TLSRoute) (result compiled) {
	for _, rule := range r.Spec.Rules {
		compiled := routing.Rule{Name: string(ptr.Deref(rule.Name, "")), Passthrough: true}
		for _, ref := range rule.BackendRefs {
			b, _ := c.backend(referrer{routing.TLSRouteKind, r.Namespace}, ref.BackendObjectReference, &result)
			b.Weight = ptr.Deref(ref.Weight, 1)
			compiled.Backends = append(compiled.Backends, b)
		}
		result.add(compiled, 0, "")
	}
	return result
}

// mode returns what a listener of the protocol TLS does with connections, and "" for other listeners.
func (l *listener) mode() routing.TLSMode {
	switch {
	case l.Protocol != gatewayv1.TLSProtocolType:
		return ""
	case l.TLS != nil && ptr.Deref(l.TLS.Mode, gatewayv1.TLSModeTerminate) == gatewayv1.TLSModePassthrough:
		return routing.Passthrough
	}
	return routing.Terminate
}

// portProtocol returns the protocol of the listener's port. HTTPS and TLS can share one, because the
// server name selects the listener.
func (l *listener) portProtocol() gatewayv1.ProtocolType {
	if l.Protocol == gatewayv1.TLSProtocolType {
		return gatewayv1.HTTPSProtocolType
	}
	return l.Protocol
}
