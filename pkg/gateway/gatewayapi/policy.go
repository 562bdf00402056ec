package gatewayapi

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// policy is a BackendTLSPolicy.
type policy struct {
	*gatewayv1.BackendTLSPolicy
	tls                  *routing.BackendTLS // nil if the policy is invalid
	accepted, references problem
	effective            bool // for at least one of its targets
}

// policies are the BackendTLSPolicies with their targets.
type policies struct {
	all      []*policy
	byTarget map[string]*policy          // by namespace, name and port of the Service
	users    map[string]map[*gateway]int // Gateways with routes to a Service, by its namespace and name
}

// target returns the key of a Service or of one of its ports.
func target(namespace, name, port string) string { return namespace + "/" + name + "/" + port }

// of returns the policy for a port of a Service, or nil.
func (p policies) of(namespace, name, port string) *policy {
	if special := p.byTarget[target(namespace, name, port)]; special != nil && port != "" {
		return special
	}
	return p.byTarget[target(namespace, name, "")]
}

// use adds 1 or -1 to the number of times that routes of a Gateway lead to a Service.
func (p policies) use(u policyUse, n int) {
	if p.users[u.service] == nil {
		p.users[u.service] = map[*gateway]int{}
	}
	users := p.users[u.service]
	if users[u.gateway] += n; users[u.gateway] == 0 {
		delete(users, u.gateway)
	}
	if len(users) == 0 {
		delete(p.users, u.service)
	}
}

// readPolicies reads the policies. If several have the same target, the oldest one is effective.
func (c *compiler) readPolicies() policies {
	p := policies{byTarget: map[string]*policy{}, users: map[string]map[*gateway]int{}}
	for _, object := range byAge(c.state.Policies) {
		n := c.newPolicy(object)
		for _, ref := range object.Spec.TargetRefs {
			at := target(object.Namespace, string(ref.Name), string(ptr.Deref(ref.SectionName, "")))
			if ref.Group == "" && ref.Kind == "Service" && p.byTarget[at] == nil {
				p.byTarget[at], n.effective = n, true
			}
		}
		p.all = append(p.all, n)
	}
	return p
}

func (c *compiler) newPolicy(object *gatewayv1.BackendTLSPolicy) *policy {
	v := object.Spec.Validation
	p := &policy{BackendTLSPolicy: object}
	tls := &routing.BackendTLS{ServerName: string(v.Hostname)}
	for _, name := range v.SubjectAltNames {
		tls.SubjectAltNames = append(tls.SubjectAltNames, string(name.Hostname)+string(name.URI)) // one of them is empty
	}
	if v.WellKnownCACertificates == nil {
		var refs []gatewayv1.ObjectReference
		for _, ref := range v.CACertificateRefs {
			refs = append(refs, gatewayv1.ObjectReference{Group: ref.Group, Kind: ref.Kind, Name: ref.Name})
		}
		tls.CAs, p.references = c.cas(referrer{"BackendTLSPolicy", object.Namespace}, refs, caReasons{
			string(gatewayv1.BackendTLSPolicyReasonInvalidKind), string(gatewayv1.BackendTLSPolicyReasonInvalidCACertificateRef),
		})
		if tls.CAs == "" {
			p.accepted = because(gatewayv1.BackendTLSPolicyReasonNoValidCACertificate, "requests to the backend fail: %s", p.references.message)
			return p
		}
	}
	p.tls = tls
	return p
}

// reportPolicies adds the statuses of the policies. They have an entry for each Gateway with a route
// to a target.
func (c *compiler) reportPolicies() {
	for _, p := range c.policies.all {
		now, accepted := p.DeepCopy(), p.accepted
		if !p.effective {
			accepted = because(gatewayv1.PolicyReasonConflicted, "an older BackendTLSPolicy has the same target")
		}
		now.Status.Ancestors = slices.DeleteFunc(now.Status.Ancestors, func(a gatewayv1.PolicyAncestorStatus) bool { return a.ControllerName == ControllerName })
		for _, g := range c.ancestors(p) {
			ref := ancestorRef(g)
			old := gatewayv1.PolicyAncestorStatus{}
			if i := slices.IndexFunc(p.Status.Ancestors, func(a gatewayv1.PolicyAncestorStatus) bool {
				return a.ControllerName == ControllerName && equality.Semantic.DeepEqual(a.AncestorRef, ref)
			}); i >= 0 {
				old = p.Status.Ancestors[i]
			}
			now.Status.Ancestors = append(now.Status.Ancestors, gatewayv1.PolicyAncestorStatus{
				AncestorRef: ref, ControllerName: ControllerName, Conditions: conditions(old.Conditions, p.Generation,
					condition(gatewayv1.PolicyConditionAccepted, gatewayv1.PolicyReasonAccepted, accepted),
					condition(gatewayv1.BackendTLSPolicyConditionResolvedRefs, gatewayv1.BackendTLSPolicyReasonResolvedRefs, p.references)),
			})
		}
		now.Status.Ancestors = now.Status.Ancestors[:min(len(now.Status.Ancestors), maxAncestors)]
		if !equality.Semantic.DeepEqual(now.Status, p.Status) {
			c.changed(now)
		}
	}
}

// maxAncestors is the maximum number of entries in the status of a policy.
const maxAncestors = 16

func ancestorRef(g *gateway) gatewayv1.ParentReference {
	group, kind, namespace := gatewayv1.Group(gatewayv1.GroupName), gatewayv1.Kind("Gateway"), gatewayv1.Namespace(g.Namespace)
	return gatewayv1.ParentReference{Group: &group, Kind: &kind, Namespace: &namespace, Name: gatewayv1.ObjectName(g.Name)}
}

// ancestors returns the Gateways with routes to a target of the policy, in alphabetical order.
func (c *compiler) ancestors(p *policy) []*gateway {
	var found []*gateway
	for _, ref := range p.Spec.TargetRefs {
		for g := range c.policies.users[key(p.Namespace, ref.Name)] {
			if !slices.Contains(found, g) {
				found = append(found, g)
			}
		}
	}
	slices.SortFunc(found, func(a, b *gateway) int { return strings.Compare(keyOf(a), keyOf(b)) })
	return found
}
