package gatewayapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// compiled are the rules of a route.
type compiled struct {
	rules      []routing.Rule
	count      int      // number of rules of the object
	invalid    []string // rules that contain values which kelp does not support, with the reason
	notes      []string // what has no effect
	references problem  // the first invalid reference
	services   []string // Services that the route uses, by namespace and name
}

// add adds a rule. The text unsupported is empty, or the reason why the rule is invalid. An invalid
// one answers requests with the status 500. If none of its matches can be read, it is omitted.
func (r *compiled) add(rule routing.Rule, matches int, unsupported string) {
	r.count++
	if unsupported != "" {
		r.invalid = append(r.invalid, fmt.Sprintf("%s: %s", cmp.Or(rule.Name, fmt.Sprint(r.count)), unsupported))
		rule = routing.Rule{Name: rule.Name, Matches: rule.Matches, Status: 500}
	}
	if matches == 0 || len(rule.Matches) > 0 { // a rule without matches accepts all requests
		r.rules = append(r.rules, rule)
	}
}

// conditions returns the conditions of a route for a parent that accepts it, unless there is a
// problem.
func (r *compiled) conditions(o metav1.Object, refused problem) []metav1.Condition {
	if refused.none() && len(r.invalid) > 0 && len(r.invalid) == r.count {
		refused = because(gatewayv1.RouteReasonUnsupportedValue, "rule %s", strings.Join(r.invalid, "; rule "))
	}
	list := []metav1.Condition{
		noted(condition(gatewayv1.RouteConditionAccepted, gatewayv1.RouteReasonAccepted, refused), o),
		condition(gatewayv1.RouteConditionResolvedRefs, gatewayv1.RouteReasonResolvedRefs, r.references),
	}
	if refused.none() && len(r.notes) > 0 {
		list[0].Message = strings.Join(r.notes, "; ")
	}
	if refused.none() && len(r.invalid) > 0 {
		list = append(list, metav1.Condition{
			Type: string(gatewayv1.RouteConditionPartiallyInvalid), Status: metav1.ConditionTrue, Reason: string(gatewayv1.RouteReasonUnsupportedValue),
			Message: "Dropped Rule " + strings.Join(r.invalid, "; "),
		})
	}
	return list
}

// routes compiles all routes.
func (c *compiler) routes() {
	all := make([]metav1.Object, 0, len(c.state.HTTPRoutes)+len(c.state.GRPCRoutes)+len(c.state.TLSRoutes))
	for _, r := range c.state.HTTPRoutes {
		all = append(all, r)
	}
	for _, r := range c.state.GRPCRoutes {
		all = append(all, r)
	}
	for _, r := range c.state.TLSRoutes {
		all = append(all, r)
	}
	c.state.HTTPRoutes, c.state.GRPCRoutes, c.state.TLSRoutes = nil, nil, nil // they become outdated
	c.compileRoutes(all)
}

// compileRoutes compiles routes in the order of their priority.
func (c *compiler) compileRoutes(routes []metav1.Object) {
	for _, o := range byAge(routes) {
		switch r := o.(type) {
		case *gatewayv1.HTTPRoute:
			now := r.DeepCopy()
			c.route(route{r, "HTTPRoute", r.Spec.ParentRefs, r.Spec.Hostnames}, &now.Status.RouteStatus, func() compiled { return c.httpRules(r) })
			if !equality.Semantic.DeepEqual(now.Status, r.Status) {
				c.changed(now)
			}
		case *gatewayv1.TLSRoute:
			now := r.DeepCopy()
			c.route(route{r, routing.TLSRouteKind, r.Spec.ParentRefs, r.Spec.Hostnames}, &now.Status.RouteStatus, func() compiled { return c.tlsRules(r) })
			if !equality.Semantic.DeepEqual(now.Status, r.Status) {
				c.changed(now)
			}
		case *gatewayv1.GRPCRoute:
			now := r.DeepCopy()
			c.route(route{r, "GRPCRoute", r.Spec.ParentRefs, r.Spec.Hostnames}, &now.Status.RouteStatus, func() compiled { return c.grpcRules(r) })
			if !equality.Semantic.DeepEqual(now.Status, r.Status) {
				c.changed(now)
			}
		}
	}
}

// route attaches a route to its parents, publishes it and updates its status. It leaves the status
// of other controllers alone.
func (c *compiler) route(r route, status *gatewayv1.RouteStatus, compile func() compiled) {
	id := routeID{string(r.kind), keyOf(r)}
	c.current = &usage{}
	old := status.Parents
	status.Parents = slices.DeleteFunc(slices.Clone(old), func(p gatewayv1.RouteParentStatus) bool { return p.ControllerName == ControllerName })
	var attached []attachment
	var result *compiled
	for _, ref := range r.parents {
		g, candidates := c.parentOf(r, ref)
		if g == nil {
			continue
		}
		if result == nil {
			rules := compile()
			result = &rules
		}
		accepted, refused := c.attach(r, ref, g, candidates)
		attached = append(attached, accepted...)
		var before []metav1.Condition
		if i := slices.IndexFunc(old, func(p gatewayv1.RouteParentStatus) bool {
			return p.ControllerName == ControllerName && equality.Semantic.DeepEqual(p.ParentRef, ref)
		}); i >= 0 {
			before = old[i].Conditions
		}
		status.Parents = append(status.Parents, gatewayv1.RouteParentStatus{
			ParentRef: ref, ControllerName: ControllerName, Conditions: conditions(before, r.GetGeneration(), result.conditions(r, refused)...),
		})
	}
	if len(attached) > 0 {
		c.publishRoute(r, attached, *result)
	}
	c.used[id] = c.current
	for _, service := range c.current.services {
		c.readers.Set(service, id, true)
	}
}

// publishRoute adds the documents of a route: one for each certificate that its Gateways present to
// backends, which is usually none.
func (c *compiler) publishRoute(r route, attached []attachment, result compiled) {
	byCertificate := map[string][]routing.Attachment{}
	for _, a := range attached {
		for _, service := range result.services {
			if a.listener.mode() != routing.Passthrough {
				c.policies.use(policyUse{service, a.gateway}, 1)
				c.current.policies = append(c.current.policies, policyUse{service, a.gateway})
			}
		}
		document := a.document()
		if !a.listener.served() || slices.ContainsFunc(byCertificate[a.gateway.client], func(other routing.Attachment) bool {
			return other.Parent == document.Parent && other.Listener == document.Listener
		}) {
			continue
		}
		byCertificate[a.gateway.client] = append(byCertificate[a.gateway.client], document)
	}
	issuer, _ := routing.IssuerOf(r.GetAnnotations()) // an invalid annotation selects the default
	for _, certificate := range slices.Sorted(maps.Keys(byCertificate)) {
		c.errs = append(c.errs, c.result.Documents.AddRoute(routing.Route{
			Kind: string(r.kind), Namespace: r.GetNamespace(), Name: r.GetName(), Created: r.GetCreationTimestamp().Time, Issuer: issuer,
			Attachments: byCertificate[certificate], Rules: withCertificate(result.rules, certificate),
		}, certificate))
	}
}

// withCertificate returns the rules with a client certificate for backends with TLS.
func withCertificate(rules []routing.Rule, certificate string) []routing.Rule {
	if certificate == "" {
		return rules
	}
	present := func(b routing.Backend) routing.Backend {
		if b.TLS != nil {
			tls := *b.TLS
			tls.ClientCertificate = certificate
			b.TLS = &tls
		}
		return b
	}
	rules = slices.Clone(rules)
	for i := range rules {
		rules[i].Backends, rules[i].Filters = slices.Clone(rules[i].Backends), slices.Clone(rules[i].Filters)
		for n, b := range rules[i].Backends {
			rules[i].Backends[n] = present(b)
		}
		for n, f := range rules[i].Filters {
			if f.Mirror != nil {
				mirror := *f.Mirror
				mirror.Backend = present(mirror.Backend)
				rules[i].Filters[n].Mirror = &mirror
			}
		}
	}
	return rules
}
