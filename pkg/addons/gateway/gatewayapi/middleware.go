package gatewayapi

import (
	"fmt"
	"slices"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
	"github.com/kelp-project/kelp/pkg/addons/gateway/traefik"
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
	steps, problems, err := traefik.Compile(c.state.Traefik, from.namespace, references)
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
