package gatewayapi

import (
	"strings"
	"testing"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

func TestLongProblemFitsIntoCondition(t *testing.T) {
	t.Parallel()
	refused := because(gatewayv1.RouteReasonUnsupportedValue, "rule 1: %q is invalid", strings.Repeat("ä", 40000))
	got := conditions(nil, 1, condition(gatewayv1.RouteConditionAccepted, gatewayv1.RouteReasonAccepted, refused))[0].Message
	if len(got) > maxMessage || !strings.HasPrefix(got, "rule 1: ") || !strings.HasSuffix(got, " is invalid") {
		t.Errorf("the message has %d bytes: %.100q", len(got), got)
	}
}
