package gatewayapi

import (
	"maps"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// routeResources are the resources of routes, by kind.
var routeResources = map[string]string{"HTTPRoute": "httproutes", "GRPCRoute": "grpcroutes", routing.TLSRouteKind: tlsRoutes}

// changes are the objects that have changed since the last pass.
type changes struct {
	routes   map[routeID]bool
	services map[string]bool // that routes refer to, by namespace and name
	others   bool            // any other object, which can affect all routes
}

func noChanges() changes { return changes{routes: map[routeID]bool{}, services: map[string]bool{}} }

// pending collects changes. It is safe for concurrent use.
type pending struct {
	mu      sync.Mutex
	changes changes
}

// add adds a changed object.
func (p *pending) add(o any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	id, isRoute := routeOf(o)
	switch s, isService := o.(*corev1.Service); {
	case isRoute:
		p.changes.routes[id] = true
	case isService && s.Namespace != routing.Namespace:
		p.changes.services[keyOf(s)] = true
	default:
		p.changes.others = true
	}
}

// take returns the changes, and forgets them.
func (p *pending) take() changes {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.changes
	p.changes = noChanges()
	return taken
}

// retry adds the changes of a pass that has failed.
func (p *pending) retry(failed changes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.Copy(p.changes.routes, failed.routes)
	maps.Copy(p.changes.services, failed.services)
	p.changes.others = p.changes.others || failed.others
}

// routeOf returns the route that an object is, or whose document it is.
func routeOf(o any) (routeID, bool) {
	switch o := o.(type) {
	case *gatewayv1.HTTPRoute:
		return routeID{"HTTPRoute", keyOf(o)}, true
	case *gatewayv1.GRPCRoute:
		return routeID{"GRPCRoute", keyOf(o)}, true
	case *gatewayv1.TLSRoute:
		return routeID{routing.TLSRouteKind, keyOf(o)}, true
	case *corev1.Secret:
		identity := strings.Split(o.Annotations[documents.ObjectAnnotation], "/")
		if o.Labels[routing.Label] == routing.KindRoute && len(identity) >= 3 && routeResources[identity[0]] != "" {
			return routeID{identity[0], key(identity[1], identity[2])}, true
		}
	}
	return routeID{}, false
}

// byRoute is the index of documents by their route.
const byRoute = "route"

func (id routeID) String() string { return id.kind + "/" + id.key }

func routeIndex(o any) ([]string, error) {
	if id, ok := routeOf(o); ok {
		return []string{id.String()}, nil
	}
	return nil, nil
}

// route returns a cached route, or nil.
func (c *cluster) route(id routeID) metav1.Object {
	store := c.kinds[routeResources[id.kind]]
	if store == nil {
		return nil
	}
	found, _, _ := store.GetByKey(id.key) // a cache returns no errors
	o, _ := found.(metav1.Object)
	return o
}
