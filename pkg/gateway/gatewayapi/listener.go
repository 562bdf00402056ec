package gatewayapi

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// listener is a listener of a Gateway or ListenerSet.
type listener struct {
	gatewayv1.Listener
	id    string   // name in the documents, unique in the Gateway
	owner referrer // the object that contains it
	set   *listenerSet
	kinds []gatewayv1.RouteGroupKind // of the routes that can attach

	conflict, accepted, resolved problem
	invalid                      bool // no valid certificate or kind of routes
	overlaps                     bool // another listener of the port accepts some of its hostnames
	certificates                 []string
	clientCAs                    string
	optional                     bool

	port     int32   // of the gateway pods, 0 without an address
	pending  problem // why clients cannot connect yet
	attached []attachedRoute
	// contested is set if a route could not attach because of one of another kind.
	contested bool
}

// usable reports whether the listener is valid.
func (l *listener) usable() bool { return l.conflict.none() && l.accepted.none() && !l.invalid }

// served reports whether the gateway pods serve the listener.
func (l *listener) served() bool { return l.usable() && l.port != 0 }

// httpKinds are the kinds of routes that HTTP and HTTPS listeners support.
var httpKinds = []gatewayv1.Kind{"HTTPRoute", "GRPCRoute"}

// routeKinds are the kinds of routes of each supported protocol.
var routeKinds = map[gatewayv1.ProtocolType][]gatewayv1.Kind{
	gatewayv1.HTTPProtocolType: httpKinds, gatewayv1.HTTPSProtocolType: httpKinds, gatewayv1.TLSProtocolType: {routing.TLSRouteKind},
}

func isSupported(p gatewayv1.ProtocolType) bool { return routeKinds[p] != nil }

// checkListeners finds the problems of the listeners of a Gateway.
func (c *compiler) checkListeners(g *gateway) {
	findConflicts(g.listeners)
	for _, l := range g.listeners {
		if !isSupported(l.Protocol) {
			l.accepted = because(gatewayv1.ListenerReasonUnsupportedProtocol, "the protocol %s is not supported; use HTTP, HTTPS or TLS", l.Protocol)
			continue
		}
		l.checkKinds()
		if l.mode() == routing.Terminate {
			c.checkCertificates(l)
		}
		if l.Protocol == gatewayv1.HTTPSProtocolType {
			c.checkCertificates(l)
			c.checkClients(g, l)
			l.overlaps = slices.ContainsFunc(g.listeners, func(other *listener) bool {
				_, common := narrower(string(ptr.Deref(l.Hostname, "")), string(ptr.Deref(other.Hostname, "")))
				return other != l && other.Port == l.Port && other.Protocol == l.Protocol && common
			})
		}
	}
}

// findConflicts finds listeners with the same port that cannot be told apart. Those of the Gateway
// have priority over those of ListenerSets, and older sets over newer ones. In one object, none has
// priority.
func findConflicts(listeners []*listener) {
	var earlier []*listener
	for len(listeners) > 0 {
		n := slices.IndexFunc(listeners, func(l *listener) bool { return l.set != listeners[0].set })
		if n < 0 {
			n = len(listeners)
		}
		group := listeners[:n]
		listeners = listeners[n:]
		for _, l := range group {
			for _, other := range earlier {
				l.conflict = cmp.Or(l.conflict, clash(l, other))
			}
		}
		valid := slices.DeleteFunc(slices.Clone(group), func(l *listener) bool { return !l.conflict.none() || !isSupported(l.Protocol) })
		for _, l := range valid {
			for _, other := range valid {
				if l != other {
					l.conflict = cmp.Or(l.conflict, clash(l, other))
				}
			}
		}
		for _, l := range valid {
			if l.conflict.none() {
				earlier = append(earlier, l)
			}
		}
	}
}

func clash(l, other *listener) problem {
	switch {
	case l.Port != other.Port:
		return problem{}
	case l.portProtocol() != other.portProtocol():
		return because(gatewayv1.ListenerReasonProtocolConflict, "another listener uses port %d for %s", l.Port, other.Protocol)
	case ptr.Deref(l.Hostname, "") == ptr.Deref(other.Hostname, ""):
		return because(gatewayv1.ListenerReasonHostnameConflict, "another listener has the same port and hostname")
	}
	return problem{}
}

// checkKinds determines which kinds of routes can attach.
func (l *listener) checkKinds() {
	group := gatewayv1.Group(gatewayv1.GroupName)
	if l.AllowedRoutes == nil || len(l.AllowedRoutes.Kinds) == 0 {
		for _, kind := range routeKinds[l.Protocol] {
			l.kinds = append(l.kinds, gatewayv1.RouteGroupKind{Group: &group, Kind: kind})
		}
		return
	}
	alternatives := "HTTPRoute or GRPCRoute"
	if l.mode() != "" {
		alternatives = routing.TLSRouteKind
	}
	for _, k := range l.AllowedRoutes.Kinds {
		if ptr.Deref(k.Group, group) == group && slices.Contains(routeKinds[l.Protocol], k.Kind) {
			l.kinds = append(l.kinds, gatewayv1.RouteGroupKind{Group: &group, Kind: k.Kind})
		} else {
			l.resolved = cmp.Or(l.resolved, because(gatewayv1.ListenerReasonInvalidRouteKinds, "%s is not supported; use %s", k.Kind, alternatives))
		}
	}
	l.invalid = len(l.kinds) == 0
}

// checkCertificates reads the certificates of a listener. Without references, kelp obtains one for
// each hostname.
func (c *compiler) checkCertificates(l *listener) {
	if l.TLS == nil || len(l.TLS.CertificateRefs) == 0 {
		return
	}
	for _, ref := range l.TLS.CertificateRefs {
		secret, p := c.certificate(l.owner, ref, string(gatewayv1.ListenerReasonInvalidCertificateRef))
		if !p.none() {
			l.resolved = cmp.Or(l.resolved, p)
			continue
		}
		l.certificates = append(l.certificates, c.addCertificate(secret))
	}
	l.invalid = l.invalid || len(l.certificates) == 0
}

// checkClients determines which certificates clients need.
func (c *compiler) checkClients(g *gateway, l *listener) {
	if g.Spec.TLS == nil || g.Spec.TLS.Frontend == nil {
		return
	}
	frontend := g.Spec.TLS.Frontend
	validation := frontend.Default.Validation
	for _, p := range frontend.PerPort {
		if p.Port == l.Port {
			validation = p.TLS.Validation
		}
	}
	if validation == nil {
		return
	}
	l.optional = validation.Mode == gatewayv1.AllowInsecureFallback
	g.insecure = g.insecure || l.optional
	cas, p := c.cas(referrer{"Gateway", g.Namespace}, validation.CACertificateRefs, caReasons{
		string(gatewayv1.ListenerReasonInvalidCACertificateKind), string(gatewayv1.ListenerReasonInvalidCACertificateRef),
	})
	l.clientCAs, l.resolved = cas, cmp.Or(l.resolved, p)
	if cas == "" {
		l.accepted = because(gatewayv1.ListenerReasonNoValidCACertificate, "no CA certificate for clients: %s", p.message)
	}
}

// status returns the conditions of a listener.
func (l *listener) status(old []metav1.Condition, generation int64) []metav1.Condition {
	refused := cmp.Or(l.conflict, l.accepted)
	var programmed problem
	switch {
	case !l.conflict.none():
		programmed = l.conflict
	case !l.usable():
		programmed = because(gatewayv1.ListenerReasonInvalid, "%s", cmp.Or(l.accepted, l.resolved).message)
	case !l.pending.none():
		programmed = l.pending
	case l.port == 0:
		programmed = because(gatewayv1.ListenerReasonPending, "the Gateway has no address")
	}
	conflicted := metav1.Condition{Type: string(gatewayv1.ListenerConditionConflicted), Status: metav1.ConditionFalse, Reason: string(gatewayv1.ListenerReasonNoConflicts)}
	if !l.conflict.none() {
		conflicted.Status, conflicted.Reason, conflicted.Message = metav1.ConditionTrue, l.conflict.reason, l.conflict.message
	}
	list := []metav1.Condition{
		condition(gatewayv1.ListenerConditionAccepted, gatewayv1.ListenerReasonAccepted, refused),
		condition(gatewayv1.ListenerConditionProgrammed, gatewayv1.ListenerReasonProgrammed, programmed),
		condition(gatewayv1.ListenerConditionResolvedRefs, gatewayv1.ListenerReasonResolvedRefs, l.resolved),
		conflicted,
	}
	if l.overlaps {
		list = append(list, metav1.Condition{
			Type: string(gatewayv1.ListenerConditionOverlappingTLSConfig), Status: metav1.ConditionTrue, Reason: string(gatewayv1.ListenerReasonOverlappingHostnames),
			Message: "Another listener of the port accepts some of the hostnames. Requests for the wrong one get the status 421.",
		})
	}
	return conditions(old, generation, list...)
}
