package gatewayapi

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// route is an HTTPRoute, a GRPCRoute or a TLSRoute.
type route struct {
	metav1.Object
	kind      gatewayv1.Kind
	parents   []gatewayv1.ParentReference
	hostnames []gatewayv1.Hostname
}

// attachedRoute is a route that is attached to a listener.
type attachedRoute struct {
	kind      gatewayv1.Kind
	key       string
	hostnames []string
}

// attachment is a listener to which a route is attached.
type attachment struct {
	gateway   *gateway
	listener  *listener
	hostnames []string
}

// document returns the attachment for the document of the route.
func (a attachment) document() routing.Attachment {
	return routing.Attachment{Parent: a.gateway.parent(), Listener: a.listener.id, Hostnames: a.hostnames}
}

// parentOf returns the Gateway and the listeners to which a reference leads. The Gateway is nil if
// another controller is responsible.
func (c *compiler) parentOf(r route, ref gatewayv1.ParentReference) (*gateway, []*listener) {
	if ptr.Deref(ref.Group, gatewayv1.GroupName) != gatewayv1.GroupName {
		return nil, nil
	}
	name := key(ptr.Deref(ref.Namespace, gatewayv1.Namespace(r.GetNamespace())), ref.Name)
	switch ptr.Deref(ref.Kind, "Gateway") {
	case "Gateway":
		for _, g := range c.gateways {
			if keyOf(g) == name {
				return g, slices.DeleteFunc(slices.Clone(g.listeners), func(l *listener) bool { return l.set != nil })
			}
		}
	case "ListenerSet":
		if set := c.sets[name]; set != nil {
			return set.gateway, set.listeners
		}
	}
	return nil, nil
}

// attach attaches a route to the listeners of a parent that accept it. The problem is why there are
// none.
func (c *compiler) attach(r route, ref gatewayv1.ParentReference, g *gateway, candidates []*listener) ([]attachment, problem) {
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(l *listener) bool {
		return ref.SectionName != nil && *ref.SectionName != l.Name || ref.Port != nil && *ref.Port != l.Port || !l.conflict.none()
	})
	if len(candidates) == 0 {
		return nil, because(gatewayv1.RouteReasonNoMatchingParent, "%s has no accepted listener with this name and port", ref.Name)
	}
	candidates = slices.DeleteFunc(candidates, func(l *listener) bool { return !c.allows(l, r) })
	if len(candidates) == 0 {
		return nil, because(gatewayv1.RouteReasonNotAllowedByListeners, "no listener of %s allows %ss of namespace %s", ref.Name, r.kind, r.GetNamespace())
	}
	reason := because(gatewayv1.RouteReasonNoMatchingListenerHostname, "no listener of %s accepts a hostname of the route", ref.Name)
	var attached []attachment
	for _, l := range candidates {
		names, ok := common(l.Hostname, r.hostnames)
		if !ok {
			continue
		}
		c.current.listeners = append(c.current.listeners, l)
		if other := l.occupied(r.kind, names); other != "" {
			l.contested = true
			reason = because("HostnameConflict", "%s %s has the same hostname, and a hostname cannot have routes of both kinds", otherKind(r.kind), other)
			continue
		}
		entry := attachedRoute{r.kind, keyOf(r), names}
		if last := len(l.attached) - 1; last < 0 || l.attached[last].kind != entry.kind || l.attached[last].key != entry.key {
			l.attached = append(l.attached, entry)
		}
		attached = append(attached, attachment{g, l, names})
	}
	if len(attached) == 0 {
		return nil, reason
	}
	return attached, problem{}
}

// occupied returns an attached route of the other kind that has one of the hostnames, or "". The API
// requires that only the oldest one is accepted.
func (l *listener) occupied(kind gatewayv1.Kind, hostnames []string) string {
	for _, a := range l.attached {
		if a.kind != kind && overlap(a.hostnames, hostnames) {
			return a.key
		}
	}
	return ""
}

func otherKind(kind gatewayv1.Kind) gatewayv1.Kind {
	if kind == httpKinds[0] {
		return httpKinds[1]
	}
	return httpKinds[0]
}

// allows reports whether a listener allows the kind and the namespace of a route.
func (c *compiler) allows(l *listener, r route) bool {
	if !slices.ContainsFunc(l.kinds, func(k gatewayv1.RouteGroupKind) bool { return k.Kind == r.kind }) {
		return false
	}
	if l.AllowedRoutes == nil || l.AllowedRoutes.Namespaces == nil {
		return l.owner.namespace == r.GetNamespace()
	}
	allowed := l.AllowedRoutes.Namespaces
	return c.selects(ptr.Deref(allowed.From, gatewayv1.NamespacesFromSame), allowed.Selector, l.owner.namespace, r.GetNamespace())
}

// selects reports whether an object in the namespace own accepts objects of another namespace.
func (c *compiler) selects(from gatewayv1.FromNamespaces, selector *metav1.LabelSelector, own, other string) bool {
	switch from {
	case gatewayv1.NamespacesFromAll:
		return true
	case gatewayv1.NamespacesFromSame:
		return own == other
	case gatewayv1.NamespacesFromSelector:
		s, err := metav1.LabelSelectorAsSelector(selector)
		namespace := c.state.Namespace(other)
		return err == nil && namespace != nil && s.Matches(labels.Set(namespace.Labels))
	}
	return false
}
