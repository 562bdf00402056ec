package gatewayapi

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// The Gateway API requires an error for requests whose custom filter cannot be resolved.
func TestFiltersCanNameMiddlewares(t *testing.T) {
	t.Parallel()
	office := &traefik.Middleware{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "office"}, Spec: map[string]json.RawMessage{"ipAllowList": []byte(`{"sourceRange":["192.0.2.0/24"]}`)},
	}
	c := &compiler{state: State{Traefik: traefik.Objects{Middlewares: func(string) []*traefik.Middleware { return []*traefik.Middleware{office} }}}}
	route := &gatewayv1.HTTPRoute{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}}
	for _, ref := range []gatewayv1.LocalObjectReference{
		{Group: "traefik.io", Kind: "Middleware", Name: "office"}, {Group: "traefik.io", Kind: "Middleware", Name: "missing"}, {Group: "example.com", Kind: "Middleware", Name: "office"},
	} {
		route.Spec.Rules = append(route.Spec.Rules, gatewayv1.HTTPRouteRule{Filters: []gatewayv1.HTTPRouteFilter{{Type: gatewayv1.HTTPRouteFilterExtensionRef, ExtensionRef: &ref}}})
	}
	got := c.httpRules(route)
	if steps := got.rules[0].Steps; len(steps) != 1 || len(steps[0].AllowedSources) != 1 || got.rules[0].Status != 0 {
		t.Errorf("the rule with a Middleware is %+v", got.rules[0])
	}
	if got.rules[1].Status != http.StatusInternalServerError || got.rules[2].Status != http.StatusInternalServerError || !strings.Contains(got.invalid[0], "shop/missing does not exist") {
		t.Errorf("the rules with unknown filters are %+v: %v", got.rules[1:], got.invalid)
	}
}

// compilerWith returns a compiler for a cluster with the Middleware shop/m, and a rule that names it.
func compilerWith(kind, spec string) (*compiler, gatewayv1.HTTPRouteRule) {
	m := &traefik.Middleware{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "m"}, Spec: map[string]json.RawMessage{kind: []byte(spec)}}
	state := State{Traefik: traefik.Objects{Middlewares: func(string) []*traefik.Middleware { return []*traefik.Middleware{m} }}}
	filter := gatewayv1.HTTPRouteFilter{
		Type: gatewayv1.HTTPRouteFilterExtensionRef, ExtensionRef: &gatewayv1.LocalObjectReference{Group: "traefik.io", Kind: "Middleware", Name: "m"},
	}
	return &compiler{state: state, current: &usage{}}, gatewayv1.HTTPRouteRule{Filters: []gatewayv1.HTTPRouteFilter{filter}}
}

func routeWith(rules ...gatewayv1.HTTPRouteRule) *gatewayv1.HTTPRoute {
	return &gatewayv1.HTTPRoute{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Spec: gatewayv1.HTTPRouteSpec{Rules: rules}}
}

func TestErrorPagesOfRoutesNeedServicesWithPods(t *testing.T) {
	t.Parallel()
	for kind, wantSteps := range map[corev1.ServiceType]int{corev1.ServiceTypeClusterIP: 1, corev1.ServiceTypeExternalName: 0} {
		c, rule := compilerWith("errors", `{"status":[404],"service":{"name":"pages","port":80}}`)
		c.state.Service = func(string, string) *corev1.Service {
			return &corev1.Service{Spec: corev1.ServiceSpec{Type: kind, Ports: []corev1.ServicePort{{Port: 80}}}}
		}
		got := c.httpRules(routeWith(rule))
		if len(got.rules[0].Steps) != wantSteps || len(got.notes) != 1-wantSteps {
			t.Errorf("with a Service of type %s, the steps are %+v, and the notes %q", kind, got.rules[0].Steps, got.notes)
		}
		if !slices.Contains(c.current.services, "shop/pages") {
			t.Errorf("the route is not compiled again when the Service of type %s changes", kind)
		}
	}
}

// The rule for all paths would serve the protected ones.
func TestInvalidMatchOfProtectedRuleClosesTheRoute(t *testing.T) {
	t.Parallel()
	c, protected := compilerWith("ipAllowList", `{"sourceRange":["192.0.2.0/24"]}`)
	protected.Matches = []gatewayv1.HTTPRouteMatch{{Path: &gatewayv1.HTTPPathMatch{Type: new(gatewayv1.PathMatchRegularExpression), Value: new("/admin/(?!public).*")}}}
	got := c.httpRules(routeWith(gatewayv1.HTTPRouteRule{}, protected))
	if len(got.rules) != 1 || got.rules[0].Status != http.StatusInternalServerError {
		t.Errorf("the rules are %+v: %v", got.rules, got.invalid)
	}
}
