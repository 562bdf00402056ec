package gatewayapi

import (
	"fmt"
	"slices"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// middlewares compiles the filters of a rule that name Middlewares of Traefik, and returns the others.
// The text unsupported is as for filters.
func (c *compiler) middlewares(from referrer, list []gatewayv1.HTTPRouteFilter, into *compiled) (steps []routing.Step, others []gatewayv1.HTTPRouteFilter, unsupported string) {
	var references []traefik.Reference
	others = slices.DeleteFunc(slices.Clone(list), func(f gatewayv1.HTTPRouteFilter) bool {
		ref := f.ExtensionRef
		isMiddleware := ref != nil && (ref.Group == traefik.Group || ref.Group == traefik.OldGroup) && ref.Kind == traefik.MiddlewareKind
		if isMiddleware {
			references = append(references, traefik.Reference{Name: string(ref.Name)})
		}
		return isMiddleware
	})
	objects := c.state.Traefik
	objects.Service = c.readService
	steps, problems, err := traefik.Compile(objects, from.namespace, references)
	for _, p := range problems {
		if !slices.Contains(into.notes, p) {
			into.notes = append(into.notes, p)
		}
	}
	if err != nil {
		unsupported = fmt.Sprintf("the filter ExtensionRef: %s", err)
	}
	return steps, others, unsupported
}

// whyClosed returns why no rule of a route may serve requests, or "". If a rule with a custom filter
// has an invalid match, the others would serve its requests without that filter.
func whyClosed(r *gatewayv1.HTTPRoute) string {
	for i, rule := range r.Spec.Rules {
		if !slices.ContainsFunc(rule.Filters, func(f gatewayv1.HTTPRouteFilter) bool { return f.ExtensionRef != nil }) {
			continue
		}
		for _, m := range rule.Matches {
			_, unsupported := httpMatch(m)
			if unsupported != "" {
				return fmt.Sprintf("rule %d may limit access and has an invalid match", i+1)
			}
		}
	}
	return ""
}
