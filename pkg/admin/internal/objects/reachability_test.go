package objects

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

func TestRouteNeedsOneGatewayThatWorks(t *testing.T) {
	t.Parallel()
	gateways := make([]unstructured.Unstructured, 2)
	for i, name := range []string{"good", "broken"} {
		gateways[i].SetNamespace("shop")
		gateways[i].SetName(name)
	}
	unserved := []RouteProblem{{Namespace: "shop", Name: "broken", Problems: []string{"no address"}}}
	for parents, want := range map[string]string{"": "no parentRefs", "typo": "shop/typo does not exist", "broken": "no address", "typo good": ""} {
		var refs []gatewayv1.ParentReference
		for name := range strings.FieldsSeq(parents) {
			refs = append(refs, gatewayv1.ParentReference{Name: gatewayv1.ObjectName(name)})
		}
		got := strings.Join(missingParents("shop", refs, gateways, unserved), "; ")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", parents, got, want)
		}
	}
}
