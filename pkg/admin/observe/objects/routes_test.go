package objects

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestRoutesThatCannotServeAreFound(t *testing.T) {
	t.Parallel()
	document := func(service, report string) corev1.Secret {
		route := `{"kind":"Ingress","namespace":"shop","name":"` + service + `","rules":[{"backends":[{"weight":1,"namespace":"shop","service":"` + service + `"}]}]}`
		return corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{routing.Label: routing.KindRoute}}, Data: map[string][]byte{routing.Key: []byte(route), routing.ReportKey: []byte(report)},
		}
	}
	got := problemsOfDocuments([]corev1.Secret{
		document("web", ""), document("web", `{"problems":["an annotation has no effect"]}`),
		document("web", `{"kind":"Ingress","namespace":"shop","name":"closed","failing":true,"problems":["no users"]}`),
	})
	if want := "[{Ingress shop closed  true [no users] []}]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	conditions := []metav1.Condition{{Type: "Accepted", Status: "True"}, {Type: "ResolvedRefs", Status: "False", Message: "no Service"}, {Type: "PartiallyInvalid", Status: "True", Message: "rule 2"}}
	for controller, want := range map[gatewayv1.GatewayController]string{routing.ControllerName: "[no Service rule 2]", "example.com/other": "[]"} {
		if got := failedConditions(gatewayv1.RouteStatus{Parents: []gatewayv1.RouteParentStatus{{ControllerName: controller, Conditions: conditions}}}); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", controller, got, want)
		}
	}
}
