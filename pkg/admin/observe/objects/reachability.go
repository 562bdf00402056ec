package objects

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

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
