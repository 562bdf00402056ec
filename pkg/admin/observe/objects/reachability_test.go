package objects

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestRouteNeedsOneGatewayThatWorks(t *testing.T) {
	t.Parallel()
	gateways := make([]unstructured.Unstructured, 2)
	for i, name := range []string{"good", "broken"} {
		gateways[i].SetNamespace("shop")
		gateways[i].SetName(name)
	}
	unserved := []RouteProblem{{Namespace: "shop", Name: "broken", Problems: []string{"no controller"}}}
	unserved[0].Unresolved = []routing.Reference{{Kind: "GatewayClass", Name: "cilium"}}
	for parents, want := range map[string]string{"": "no parentRefs", "typo": "{Gateway shop typo", "broken": "{GatewayClass  cilium", "typo good": ""} {
		var refs []gatewayv1.ParentReference
		for name := range strings.FieldsSeq(parents) {
			refs = append(refs, gatewayv1.ParentReference{Name: gatewayv1.ObjectName(name)})
		}
		problems, unresolved := missingParents("shop", refs, gateways, unserved)
		got := fmt.Sprint(problems, unresolved)
		if !strings.Contains(got, want) || (len(problems) == 0) != (want == "") {
			t.Errorf("%q: got %q, want %q", parents, got, want)
		}
	}
}

func TestAllServicesOfRouteAreSuspectedIfBackendIsNotFound(t *testing.T) {
	t.Parallel()
	const route = `
spec: {rules: [{backendRefs: [{name: web, port: 80}, {name: api, namespace: bank, port: 8080}, {kind: Bucket, name: files}]}]}
status: {parents: [{controllerName: %s, conditions: [{type: ResolvedRefs, status: "False", reason: %s, message: why}]}]}
metadata: {namespace: shop}`
	for reason, want := range map[string]string{
		"BackendNotFound": "[{Service shop web 80 why} {Service bank api 8080 why}]",
		"RefNotPermitted": "[]",
	} {
		var o unstructured.Unstructured
		if err := yaml.Unmarshal(fmt.Appendf(nil, route, routing.ControllerName, reason), &o.Object); err != nil {
			t.Fatal(err)
		}
		if got := problemOfRoute(&o, nil, nil); fmt.Sprint(got.Unresolved) != want || len(got.Problems) != 1 {
			t.Errorf("%s: got %+v, want %s", reason, got, want)
		}
	}
}
