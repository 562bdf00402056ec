package gatewayapi

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// listenerSet is a ListenerSet whose Gateway is served by kelp.
type listenerSet struct {
	*gatewayv1.ListenerSet
	gateway   *gateway
	listeners []*listener // none if the Gateway does not allow the set
	refused   problem
}

// addListenerSets adds the listeners of ListenerSets to their Gateways.
func (c *compiler) addListenerSets() {
	for _, s := range byAge(c.state.ListenerSets) {
		ref := s.Spec.ParentRef
		i := slices.IndexFunc(c.gateways, func(g *gateway) bool {
			return keyOf(g) == key(ptr.Deref(ref.Namespace, gatewayv1.Namespace(s.Namespace)), ref.Name)
		})
		if i < 0 || ptr.Deref(ref.Group, gatewayv1.GroupName) != gatewayv1.GroupName || ptr.Deref(ref.Kind, "Gateway") != "Gateway" {
			continue
		}
		set := &listenerSet{ListenerSet: s, gateway: c.gateways[i]}
		c.sets[keyOf(s)] = set
		if !c.allowsSet(set) {
			set.refused = because(gatewayv1.ListenerSetReasonNotAllowed, "Gateway %s does not allow ListenerSets of namespace %s; see spec.allowedListeners", keyOf(set.gateway), s.Namespace)
			continue
		}
		for _, entry := range s.Spec.Listeners {
			set.listeners = append(set.listeners, &listener{
				Listener: gatewayv1.Listener(entry), id: keyOf(s) + "/" + string(entry.Name), owner: referrer{"ListenerSet", s.Namespace}, set: set,
			})
		}
		set.gateway.listeners = append(set.gateway.listeners, set.listeners...)
	}
}

func (c *compiler) allowsSet(s *listenerSet) bool {
	allowed := s.gateway.Spec.AllowedListeners
	if allowed == nil || allowed.Namespaces == nil {
		return false
	}
	return c.selects(ptr.Deref(allowed.Namespaces.From, gatewayv1.NamespacesFromNone), allowed.Namespaces.Selector, s.gateway.Namespace, s.Namespace)
}

// reportListenerSet adds the status of a ListenerSet.
func (c *compiler) reportListenerSet(s *listenerSet) {
	now := s.DeepCopy()
	now.Status.Listeners = nil
	for _, l := range s.listeners {
		var old gatewayv1.ListenerEntryStatus
		if i := slices.IndexFunc(s.Status.Listeners, func(o gatewayv1.ListenerEntryStatus) bool { return o.Name == l.Name }); i >= 0 {
			old = s.Status.Listeners[i]
		}
		now.Status.Listeners = append(now.Status.Listeners, gatewayv1.ListenerEntryStatus{
			Name: l.Name, SupportedKinds: l.kinds, AttachedRoutes: int32(len(l.attached)), Conditions: l.status(old.Conditions, s.Generation),
		})
	}
	programmed, accepted := s.refused, condition(gatewayv1.ListenerSetConditionAccepted, gatewayv1.ListenerSetReasonAccepted, s.refused)
	if s.refused.none() {
		accepted, programmed = summary(s.listeners, gatewayv1.ListenerSetConditionAccepted, gatewayv1.ListenerSetReasonAccepted)
	}
	now.Status.Conditions = conditions(s.Status.Conditions, s.Generation, accepted,
		condition(gatewayv1.ListenerSetConditionProgrammed, gatewayv1.ListenerSetReasonProgrammed, cmp.Or(programmed, s.gateway.parameters, s.gateway.address)))
	if !equality.Semantic.DeepEqual(now.Status, s.Status) {
		c.changed(now)
	}
}
