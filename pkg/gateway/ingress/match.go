package ingress

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/ingress/snippet"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func typeOf(p networkingv1.HTTPIngressPath) networkingv1.PathType {
	if p.PathType == nil {
		return networkingv1.PathTypeImplementationSpecific
	}
	return *p.PathType
}

// rewrites reports whether the target replaces a path. ingress-nginx does not rewrite if both are the
// same text, such as /.
func (o pathOptions) rewrites(p networkingv1.HTTPIngressPath) bool {
	return o.target != "" && o.target != "/"+strings.TrimPrefix(p.Path, "/")
}

// match returns the condition for a path, as the controller of the class understands it.
func (c *compiler) match(p networkingv1.HTTPIngressPath) (*routing.ValueMatch, error) {
	path, kind := "/"+strings.TrimPrefix(p.Path, "/"), typeOf(p)
	exact, specific := kind == networkingv1.PathTypeExact, kind == networkingv1.PathTypeImplementationSpecific
	m := &routing.ValueMatch{Type: routing.Prefix, Value: path}
	switch {
	case c.paths.regex && (!exact || c.class.name == nginxClass):
		m = &routing.ValueMatch{Type: routing.RegularExpression, Value: pattern(p.Path)}
	case exact || specific && c.paths.matcher == "Path":
		m.Type = routing.Exact
	case specific && c.paths.matcher == "PathRegexp" && c.class.name == traefikClass:
		m = &routing.ValueMatch{Type: routing.RegularExpression, Value: "(?s).*?(?:" + p.Path + ").*"}
	case specific && c.paths.matcher == "PathRegexp":
		m = &routing.ValueMatch{Type: routing.RegularExpression, Value: pattern(p.Path)}
	case c.class.name == traefikClass || specific && c.class.name == nginxClass:
		m = routing.TextPrefix(path)
	}
	if m.Type == routing.RegularExpression {
		if _, err := routing.CompileExpression(m.Value, true); err != nil {
			return nil, fmt.Errorf("not a regular expression: %w", err)
		}
	}
	return m, nil
}

// pattern returns the regular expression for a path. As in ingress-nginx, it ignores case, and matches
// the beginning of a path.
func pattern(path string) string { return "(?i)^(?:" + strings.TrimPrefix(path, "^") + ").*" }

// priority returns that of a path, or 0 for the order of the Gateway API. ingress-nginx prefers long
// paths, also among regular expressions, and Traefik long rules.
func (c *compiler) priority(host string, p networkingv1.HTTPIngressPath, m *routing.ValueMatch) int64 {
	switch {
	case c.class.name == traefikClass && m.Type == routing.Exact:
		return cmp.Or(c.paths.priority, ruleLength(host, "Path", p.Path))
	case c.class.name == traefikClass:
		return cmp.Or(c.paths.priority, ruleLength(host, "PathPrefix", p.Path))
	case !c.ranked():
		return 0
	case m.Type == routing.Exact:
		return snippet.ExactPriority
	}
	return snippet.PrefixPriority + int64(len(p.Path))
}

// ranked reports whether the rules have the order of locations in nginx.
func (c *compiler) ranked() bool { return c.class.name == nginxClass || len(c.locations) > 0 }

var (
	// group matches a reference of nginx to a group, which has one digit.
	group = regexp.MustCompile(`\$([0-9])`)
	// beyondPath matches a target with a query or a variable.
	beyondPath = regexp.MustCompile(`\?|\$[^0-9]`)
)

// rewrite makes a rule replace the path.
func (c *compiler) rewrite(rule *routing.Rule, p networkingv1.HTTPIngressPath, m *routing.ValueMatch) (*routing.PathChange, error) {
	target := c.paths.target
	switch {
	case !c.paths.rewrites(p):
		return nil, nil //nolint:nilnil // no change
	case strings.Count(target, "$") > maxGroups:
		return nil, fmt.Errorf("rewrite-target refers to more than %d groups", maxGroups)
	case beyondPath.MatchString(target) || snippet.IsURL(target):
		expression := "^"
		if m.Type == routing.RegularExpression {
			expression = m.Value
		}
		step, err := snippet.Rewrite(expression, target, "break")
		if err != nil {
			return nil, errors.New("rewrite-target: " + err.Error())
		}
		rule.Steps = append(rule.Steps, step)
		return nil, nil //nolint:nilnil // the step changes it
	}
	change := &routing.PathChange{Full: new(group.ReplaceAllString(target, "$${$1}"))}
	if m.Type == routing.RegularExpression {
		change.Pattern = m.Value
	}
	return change, nil
}

// cutExpression returns the beginning of a path up to the first character with a meaning in regular
// expressions, and whether there is one.
func cutExpression(path string) (string, bool) {
	path = "/" + strings.TrimLeft(path, "^/")
	if i := strings.IndexAny(path, `$*+?()[]{}|\`); i >= 0 {
		return strings.TrimSuffix(path[:i], "."), true
	}
	return path, false
}
