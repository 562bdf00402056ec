package objects

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// gatewayDelay is how long a controller may take for a new Gateway.
const gatewayDelay = 15 * time.Second

// GatewayController is the kind of the unresolved reference of a Gateway whose class no controller serves.
const GatewayController = "GatewayController"

// unservedGateways returns the Gateways that serve nothing. The status of their routes does not show it.
func (c Client) unservedGateways(ctx context.Context, gateways []unstructured.Unstructured) (found []RouteProblem, err error) {
	version := schema.GroupVersion(gatewayv1.GroupVersion)
	if len(gateways) == 0 {
		return nil, nil
	}
	classes, err := c.custom(ctx, version.WithResource("gatewayclasses"))
	if err != nil {
		return nil, err
	}
	controllers := map[string]string{}
	for _, class := range classes {
		controllers[class.GetName()], _, _ = unstructured.NestedString(class.Object, "spec", "controllerName")
	}
	for _, o := range gateways {
		var g gatewayv1.Gateway
		if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &g) != nil || time.Since(g.CreationTimestamp.Time) < gatewayDelay {
			continue
		}
		class := string(g.Spec.GatewayClassName)
		controller, classExists := controllers[class]
		why := whyUnserved(&g, controller)
		if why == "" {
			continue
		}
		p := RouteProblem{Kind: "Gateway", Namespace: g.Namespace, Name: g.Name, Group: gatewayv1.GroupName, Failing: true}
		p.Problems = []string{why}
		switch {
		case !classExists:
			p.Unresolved = []routing.Reference{{Kind: "GatewayClass", Name: class, Problem: why}}
		case controller != routing.ControllerName:
			p.Unresolved = []routing.Reference{{Kind: GatewayController, Name: class, Problem: why}}
		}
		found = append(found, p)
	}
	return found, nil
}

// whyUnserved returns "" for a Gateway that kelp serves, or that another controller has seen.
func whyUnserved(g *gatewayv1.Gateway, controller string) string {
	programmed := meta.FindStatusCondition(g.Status.Conditions, string(gatewayv1.GatewayConditionProgrammed))
	seen := programmed != nil && programmed.Status != metav1.ConditionUnknown
	switch ours := controller == routing.ControllerName; {
	case ours && !seen:
		return "kelp has not accepted it: read the conditions of its GatewayClass, and check components.disable"
	case ours && programmed.Status == metav1.ConditionFalse:
		return programmed.Message
	case !seen || controller == "":
		return fmt.Sprintf("no controller serves its class %s: install that controller, or set gatewayClassName: kelp", g.Spec.GatewayClassName)
	}
	return ""
}
