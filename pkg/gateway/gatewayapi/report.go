package gatewayapi

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// summary returns the condition Accepted of a Gateway or ListenerSet with these listeners, and why
// it is not programmed. One valid listener is enough.
func summary[T, R ~string](listeners []*listener, kind T, reason R) (accepted metav1.Condition, programmed problem) {
	accepted = metav1.Condition{Type: string(kind), Status: metav1.ConditionTrue, Reason: string(reason)}
	var refused []string
	pending := problem{}
	usable, ready := false, false
	for _, l := range listeners {
		if !l.usable() {
			refused = append(refused, string(l.Name))
			continue
		}
		usable, ready = true, ready || l.port != 0 && l.pending.none()
		pending = cmp.Or(pending, l.pending)
	}
	if len(refused) > 0 {
		accepted.Reason, accepted.Message = string(gatewayv1.GatewayReasonListenersNotValid), "invalid listeners: "+strings.Join(refused, ", ")
	}
	switch {
	case !usable:
		accepted.Status = metav1.ConditionFalse
		return accepted, problem{accepted.Reason, accepted.Message}
	case !ready:
		return accepted, cmp.Or(pending, because(gatewayv1.ListenerReasonPending, "the Gateway has no address"))
	}
	return accepted, problem{}
}

// reportGateway adds the status of a Gateway.
func (c *compiler) reportGateway(g *gateway) {
	now := g.DeepCopy()
	now.Status.Listeners, now.Status.AttachedListenerSets = nil, nil
	own := slices.DeleteFunc(slices.Clone(g.listeners), func(l *listener) bool { return l.set != nil })
	for _, l := range own {
		var old gatewayv1.ListenerStatus
		if i := slices.IndexFunc(g.Status.Listeners, func(o gatewayv1.ListenerStatus) bool { return o.Name == l.Name }); i >= 0 {
			old = g.Status.Listeners[i]
		}
		now.Status.Listeners = append(now.Status.Listeners, gatewayv1.ListenerStatus{
			Name: l.Name, SupportedKinds: append([]gatewayv1.RouteGroupKind{}, l.kinds...), AttachedRoutes: int32(len(l.attached)), Conditions: l.status(old.Conditions, g.Generation),
		})
	}
	sets := int32(0)
	for _, s := range c.sets {
		if s.gateway == g && slices.ContainsFunc(s.listeners, (*listener).usable) {
			sets++
			now.Status.AttachedListenerSets = &sets
		}
	}
	// A Gateway keeps its addresses while there are none, for example because no node is ready:
	// DNS records depend on them.
	if len(g.addresses) > 0 || !g.address.none() || !g.parameters.none() {
		now.Status.Addresses = g.addresses
	}
	now.Status.Conditions = g.conditions(own)
	if !equality.Semantic.DeepEqual(now.Status, g.Status) {
		c.changed(now)
	}
}

func (g *gateway) conditions(own []*listener) []metav1.Condition {
	accepted, missing := summary(own, gatewayv1.GatewayConditionAccepted, gatewayv1.GatewayReasonAccepted)
	if !g.parameters.none() {
		accepted = condition(gatewayv1.GatewayConditionAccepted, gatewayv1.GatewayReasonAccepted, g.parameters)
	}
	programmed := cmp.Or(g.parameters, g.address)
	switch {
	case !programmed.none() || missing.none():
	case accepted.Status == metav1.ConditionFalse:
		programmed = because(gatewayv1.GatewayReasonInvalid, "%s", missing.message)
	default:
		programmed = because(gatewayv1.GatewayReasonAddressNotAssigned, "%s", missing.message)
	}
	list := []metav1.Condition{
		noted(accepted, g),
		condition(gatewayv1.GatewayConditionProgrammed, gatewayv1.GatewayReasonProgrammed, programmed),
		condition(gatewayv1.GatewayConditionResolvedRefs, gatewayv1.GatewayReasonResolvedRefs, g.references),
	}
	if g.insecure {
		list = append(list, metav1.Condition{
			Type: string(gatewayv1.GatewayConditionInsecureFrontendValidationMode), Status: metav1.ConditionTrue, Reason: string(gatewayv1.GatewayReasonConfigurationChanged),
			Message: "Clients without a valid certificate are accepted.",
		})
	}
	return conditions(g.Status.Conditions, g.Generation, list...)
}
