package gatewayapi

import (
	"cmp"
	"fmt"
	"regexp"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// grpcRules compiles the rules of a GRPCRoute. A method of gRPC is a path: /SERVICE/METHOD.
func (c *compiler) grpcRules(r *gatewayv1.GRPCRoute) (result compiled) {
	from := referrer{"GRPCRoute", r.Namespace}
	for _, rule := range r.Spec.Rules {
		compiled := routing.Rule{Name: string(ptr.Deref(rule.Name, ""))}
		var unsupported string
		for _, m := range rule.Matches {
			match := routing.Match{Path: methodPath(m.Method)}
			for _, h := range m.Headers {
				match.Headers = append(match.Headers, routing.ValueMatch{Type: routing.MatchType(ptr.Deref(h.Type, gatewayv1.GRPCHeaderMatchExact)), Name: string(h.Name), Value: h.Value})
			}
			if why := invalidExpression(match); why != "" {
				unsupported = why
				continue
			}
			compiled.Matches = append(compiled.Matches, match)
		}
		filters, why := c.filters(from, httpFilters(rule.Filters), &result)
		unsupported = cmp.Or(why, unsupported)
		compiled.Filters = filters
		for _, ref := range rule.BackendRefs {
			b, _ := c.backend(from, ref.BackendObjectReference, &result)
			b.Weight = ptr.Deref(ref.Weight, 1)
			if b.Filters, why = c.filters(from, httpFilters(ref.Filters), &result); why != "" {
				unsupported = why
			}
			compiled.Backends = append(compiled.Backends, b)
		}
		result.add(compiled, len(rule.Matches), unsupported)
	}
	return result
}

// methodPath returns the match for a gRPC method, or nil for all methods.
func methodPath(m *gatewayv1.GRPCMethodMatch) *routing.ValueMatch {
	if m == nil {
		return nil
	}
	service, method := ptr.Deref(m.Service, ""), ptr.Deref(m.Method, "")
	if ptr.Deref(m.Type, gatewayv1.GRPCMethodMatchExact) == gatewayv1.GRPCMethodMatchExact {
		switch {
		case service != "" && method != "":
			return &routing.ValueMatch{Type: routing.Exact, Value: "/" + service + "/" + method}
		case service != "":
			return &routing.ValueMatch{Type: routing.Prefix, Value: "/" + service}
		case method == "":
			return nil
		}
		method = regexp.QuoteMeta(method)
	}
	const anything = "[^/]+"
	service, method = cmp.Or(service, anything), cmp.Or(method, anything)
	return &routing.ValueMatch{Type: routing.RegularExpression, Value: fmt.Sprintf("^/(?:%s)/(?:%s)$", service, method)}
}

// httpFilters returns the filters of a GRPCRoute as those of an HTTPRoute, which has more types.
func httpFilters(list []gatewayv1.GRPCRouteFilter) []gatewayv1.HTTPRouteFilter {
	var filters []gatewayv1.HTTPRouteFilter
	for _, f := range list {
		filters = append(filters, gatewayv1.HTTPRouteFilter{
			Type: gatewayv1.HTTPRouteFilterType(f.Type), RequestHeaderModifier: f.RequestHeaderModifier,
			ResponseHeaderModifier: f.ResponseHeaderModifier, RequestMirror: f.RequestMirror, ExtensionRef: f.ExtensionRef,
		})
	}
	return filters
}
