package objects

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// gatewayRoute contains the fields that all kinds of routes of the Gateway API share.
type gatewayRoute struct {
	Spec struct {
		ParentRefs []gatewayv1.ParentReference `json:"parentRefs"`
		Rules      []struct {
			BackendRefs []gatewayv1.BackendObjectReference `json:"backendRefs"`
		} `json:"rules"`
	} `json:"spec"`
	Status gatewayv1.RouteStatus `json:"status"`
}

// problemOfRoute returns why a route of the Gateway API fails. The result lacks the kind.
func problemOfRoute(o *unstructured.Unstructured, gateways []unstructured.Unstructured, unserved []RouteProblem) RouteProblem {
	var route gatewayRoute
	if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &route) != nil {
		return RouteProblem{}
	}
	p := RouteProblem{Namespace: o.GetNamespace(), Name: o.GetName(), Failing: true}
	p.Problems = failedConditions(route.Status)
	p.Unresolved = route.suspectedBackends(p.Namespace)
	if len(p.Problems) == 0 && time.Since(o.GetCreationTimestamp().Time) > gatewayDelay {
		p.Problems, p.Unresolved = missingParents(p.Namespace, route.Spec.ParentRefs, gateways, unserved)
	}
	return p
}

// suspectedBackends returns all Services of the route if its status says that a backend was not found.
func (r gatewayRoute) suspectedBackends(namespace string) (list []routing.Reference) {
	problem := ""
	for _, parent := range r.Status.Parents {
		resolved := meta.FindStatusCondition(parent.Conditions, string(gatewayv1.RouteConditionResolvedRefs))
		isNotFound := resolved != nil && resolved.Reason == string(gatewayv1.RouteReasonBackendNotFound)
		if isNotFound && parent.ControllerName == routing.ControllerName {
			problem = resolved.Message
		}
	}
	if problem == "" {
		return nil
	}
	for _, rule := range r.Spec.Rules {
		for _, b := range rule.BackendRefs {
			if ptr.Deref(b.Kind, "Service") != "Service" {
				continue
			}
			list = append(list, routing.Reference{
				Kind:      "Service",
				Namespace: string(ptr.Deref(b.Namespace, gatewayv1.Namespace(namespace))),
				Name:      string(b.Name),
				Port:      strconv.Itoa(int(ptr.Deref(b.Port, 0))),
				Problem:   problem,
			})
		}
	}
	return list
}

// missingParents returns why none of the Gateways of a route serves it, or nil if a Gateway may. No controller
// writes that into the status of the route.
func missingParents(
	namespace string, parents []gatewayv1.ParentReference, gateways []unstructured.Unstructured, unserved []RouteProblem,
) (problems []string, unresolved []routing.Reference) {
	if len(parents) == 0 {
		return []string{"it has no parentRefs, so no Gateway serves it"}, nil
	}
	for _, ref := range parents {
		to := routing.Reference{Kind: "Gateway", Name: string(ref.Name)}
		to.Namespace = string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(namespace)))
		name := to.Namespace + "/" + to.Name
		exists := slices.ContainsFunc(gateways, func(g unstructured.Unstructured) bool { return g.GetNamespace()+"/"+g.GetName() == name })
		broken := slices.IndexFunc(unserved, func(g RouteProblem) bool { return g.Namespace+"/"+g.Name == name })
		problem := "its Gateway " + name + " does not work"
		var missing []routing.Reference
		switch {
		case ptr.Deref(ref.Kind, "Gateway") != "Gateway", ptr.Deref(ref.Group, gatewayv1.GroupName) != gatewayv1.GroupName:
			return nil, nil
		case !exists:
			missing = []routing.Reference{to}
		case broken >= 0:
			problem += ": " + strings.Join(unserved[broken].Problems, "; ")
			missing = unserved[broken].Unresolved
		default:
			return nil, nil
		}
		problems = append(problems, problem)
		for _, m := range missing {
			m.Problem = problem
			unresolved = append(unresolved, m)
		}
	}
	return problems, unresolved
}
