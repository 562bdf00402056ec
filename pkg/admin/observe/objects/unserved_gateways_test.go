package objects

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestUnservedGatewaysHaveAReason(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ controller, programmed, want string }{
		{routing.ControllerName, "True", ""},
		{routing.ControllerName, "False", "no address"},
		{routing.ControllerName, "Unknown", "components.disable"},
		{"example.com/other", "False", ""},
		{"example.com/other", "Unknown", "gatewayClassName: kelp"},
		{"", "True", "gatewayClassName: kelp"},
	} {
		var g gatewayv1.Gateway
		g.Status.Conditions = []metav1.Condition{{Type: "Programmed", Status: metav1.ConditionStatus(c.programmed), Message: "no address"}}
		if got := whyUnserved(&g, c.controller); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
