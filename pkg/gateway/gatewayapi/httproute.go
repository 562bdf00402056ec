package gatewayapi

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// httpRules compiles the rules of an HTTPRoute.
func (c *compiler) httpRules(r *gatewayv1.HTTPRoute) (result compiled) {
	from := referrer{"HTTPRoute", r.Namespace}
	closed := whyClosed(r)
	for _, rule := range r.Spec.Rules {
		compiled := routing.Rule{Name: string(ptr.Deref(rule.Name, ""))}
		var unsupported string
		for _, m := range rule.Matches {
			match, why := httpMatch(m)
			if why != "" {
				unsupported = why
				continue
			}
			compiled.Matches = append(compiled.Matches, match)
		}
		steps, others, invalid := c.middlewares(from, rule.Filters, &result)
		filters, why := c.filters(from, others, &result)
		compiled.Steps, compiled.Filters, unsupported = steps, filters, cmp.Or(invalid, why, unsupported)
		for _, ref := range rule.BackendRefs {
			b, _ := c.backend(from, ref.BackendObjectReference, &result)
			b.Weight = ptr.Deref(ref.Weight, 1)
			if b.Filters, why = c.filters(from, ref.Filters, &result); why != "" {
				unsupported = why
			}
			compiled.Backends = append(compiled.Backends, b)
		}
		if t := rule.Timeouts; t != nil {
			compiled.RequestTimeout, compiled.BackendTimeout = duration(t.Request), duration(t.BackendRequest)
		}
		if retry := rule.Retry; retry != nil {
			compiled.Retry = &routing.Retry{Attempts: ptr.Deref(retry.Attempts, 1), Backoff: duration(retry.Backoff)}
			for _, code := range retry.Codes {
				compiled.Retry.Statuses = append(compiled.Retry.Statuses, int(code))
			}
		}
		result.add(compiled, len(rule.Matches), cmp.Or(unsupported, closed))
	}
	return result
}

// duration parses a duration of the Gateway API. The CustomResourceDefinition validates them.
func duration(text *gatewayv1.Duration) time.Duration {
	d, err := time.ParseDuration(string(ptr.Deref(text, "0s")))
	if err != nil {
		return 0
	}
	return d
}

// httpMatch compiles a match. It returns why that is not possible, or "".
func httpMatch(m gatewayv1.HTTPRouteMatch) (match routing.Match, unsupported string) {
	match.Method = string(ptr.Deref(m.Method, ""))
	if m.Path != nil {
		path := routing.ValueMatch{Value: ptr.Deref(m.Path.Value, "/")}
		switch ptr.Deref(m.Path.Type, gatewayv1.PathMatchPathPrefix) {
		case gatewayv1.PathMatchExact:
			path.Type = routing.Exact
		case gatewayv1.PathMatchPathPrefix:
			path.Type = routing.Prefix
		case gatewayv1.PathMatchRegularExpression:
			path.Type = routing.RegularExpression
		default:
			return match, fmt.Sprintf("path type %s is not supported", *m.Path.Type)
		}
		match.Path = &path
	}
	for _, h := range m.Headers {
		match.Headers = append(match.Headers, routing.ValueMatch{Type: routing.MatchType(ptr.Deref(h.Type, gatewayv1.HeaderMatchExact)), Name: string(h.Name), Value: h.Value})
	}
	for _, q := range m.QueryParams {
		match.Query = append(match.Query, routing.ValueMatch{Type: routing.MatchType(ptr.Deref(q.Type, gatewayv1.QueryParamMatchExact)), Name: string(q.Name), Value: q.Value})
	}
	return match, invalidExpression(match)
}

// invalidExpression returns what is wrong with a regular expression of a match, or "".
func invalidExpression(m routing.Match) string {
	all := append(append([]routing.ValueMatch{}, m.Headers...), m.Query...)
	if m.Path != nil {
		all = append(all, *m.Path)
	}
	for _, v := range all {
		if v.Type != routing.RegularExpression {
			continue
		}
		if _, err := routing.CompileExpression(v.Value, true); err != nil {
			return err.Error()
		}
	}
	return ""
}
