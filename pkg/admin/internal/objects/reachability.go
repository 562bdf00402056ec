package objects

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// addReachability asks the table of the gateway which requests of the sites go elsewhere.
func addReachability(sites []Website, documents []corev1.Secret) {
	var listeners []*routing.Listener
	routes := map[string]*routing.Route{}
	for _, s := range documents {
		var l routing.Listener
		var r routing.Route
		switch kind := s.Labels[routing.Label]; {
		case kind == routing.KindListener && json.Unmarshal(s.Data[routing.Key], &l) == nil:
			listeners = append(listeners, &l)
		case kind == routing.KindRoute && json.Unmarshal(s.Data[routing.Key], &r) == nil:
			r.Unguard()
			routes[s.Name] = &r
		}
	}
	addEntrances(sites, listeners, routes)
	type object struct{ kind, namespace, name string }
	shadows := map[object][]table.Shadow{}
	for _, s := range table.Shadows(listeners, routes) {
		o := object{s.Route.Kind, s.Route.Namespace, s.Route.Name}
		shadows[o] = append(shadows[o], s)
	}
	attached := map[object]bool{}
	for _, r := range routes {
		for _, a := range r.Attachments {
			if slices.ContainsFunc(listeners, func(l *routing.Listener) bool { return l.Parent == a.Parent && l.Name == a.Listener }) {
				attached[object{r.Kind, r.Namespace, r.Name}] = true
			}
		}
	}
	for i, w := range sites {
		o := object{w.Kind, w.Namespace, w.Name}
		sites[i].Shadows = shadows[o]
		sites[i].NoListener = len(w.Hosts) > 0 && !attached[o]
	}
}

// missingParents returns why none of the Gateways of a route serves it, or nil if one may. No controller
// writes that into the status of the route.
func missingParents(namespace string, parents []gatewayv1.ParentReference, gateways []unstructured.Unstructured, unserved []RouteProblem) (problems []string) {
	if len(parents) == 0 {
		return []string{"it has no parentRefs, so no Gateway serves it"}
	}
	for _, ref := range parents {
		name := string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(namespace))) + "/" + string(ref.Name)
		exists := slices.ContainsFunc(gateways, func(g unstructured.Unstructured) bool { return g.GetNamespace()+"/"+g.GetName() == name })
		broken := slices.IndexFunc(unserved, func(g RouteProblem) bool { return g.Namespace+"/"+g.Name == name })
		switch {
		case ptr.Deref(ref.Kind, "Gateway") != "Gateway", ptr.Deref(ref.Group, gatewayv1.GroupName) != gatewayv1.GroupName:
			return nil
		case !exists:
			problems = append(problems, "its Gateway "+name+" does not exist: check the name and the namespace in parentRefs")
		case broken >= 0:
			problems = append(problems, "its Gateway "+name+" does not work: "+strings.Join(unserved[broken].Problems, "; "))
		default:
			return nil
		}
	}
	return problems
}
