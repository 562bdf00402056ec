package gatewayapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/traefik"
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
