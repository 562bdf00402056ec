package gatewayapi

import (
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// routeID identifies a route of any kind.
type routeID struct{ kind, key string }

// usage is what the compilation of a route has added to the compiler.
type usage struct {
	listeners []*listener // those that accept its namespace and a hostname
	services  []string    // that it has read, by namespace and name
	policies  []policyUse
}

type policyUse struct {
	service string
	gateway *gateway
}

// update compiles some routes again, after Compile. A nil object is a deleted route. All other objects
// may differ only in their status, and the result has only the documents of these routes. It returns
// false if other routes may be affected. The compiler is then of no use.
func (c *compiler) update(state State, routes map[routeID]metav1.Object) (Result, bool, error) {
	c.refresh(state)
	var present []metav1.Object
	for id, o := range routes {
		if c.contested(id) {
			return Result{}, false, nil
		}
		if c.forget(id); o != nil {
			present = append(present, o)
		}
	}
	c.compileRoutes(present)
	for id := range routes {
		if c.contested(id) {
			return Result{}, false, nil
		}
	}
	result, err := c.finish()
	return result, true, err
}

// finish adds the statuses that depend on routes, and returns the result.
func (c *compiler) finish() (Result, error) {
	for _, g := range c.gateways {
		c.reportGateway(g)
	}
	for _, s := range byAge(c.state.ListenerSets) {
		if set := c.sets[keyOf(s)]; set != nil {
			c.reportListenerSet(set)
		}
	}
	c.reportPolicies()
	result, err := c.result, errors.Join(c.errs...)
	c.result, c.errs = newResult(), nil
	return result, err
}

// contested reports whether a listener of a route has refused a route because of another one.
func (c *compiler) contested(id routeID) bool {
	u := c.used[id]
	return u != nil && slices.ContainsFunc(u.listeners, func(l *listener) bool { return l.contested })
}

// forget undoes the compilation of a route.
func (c *compiler) forget(id routeID) {
	u := c.used[id]
	if u == nil {
		return
	}
	delete(c.used, id)
	for _, l := range u.listeners {
		l.attached = slices.DeleteFunc(l.attached, func(a attachedRoute) bool { return a.key == id.key && string(a.kind) == id.kind })
	}
	for _, service := range u.services {
		c.readers.Set(service, id, false)
	}
	for _, use := range u.policies {
		c.policies.use(use, -1)
	}
}

// refresh replaces the objects that get a status with their current versions.
func (c *compiler) refresh(state State) {
	gateways, sets, policies := byKey(state.Gateways), byKey(state.ListenerSets), byKey(state.Policies)
	for _, g := range c.gateways {
		g.Gateway = current(g.Gateway, gateways)
	}
	for _, s := range c.sets {
		s.ListenerSet = current(s.ListenerSet, sets)
	}
	for _, p := range c.policies.all {
		p.BackendTLSPolicy = current(p.BackendTLSPolicy, policies)
	}
}

func byKey[T metav1.Object](objects []T) map[string]T {
	found := make(map[string]T, len(objects))
	for _, o := range objects {
		found[keyOf(o)] = o
	}
	return found
}

// current returns the current version of an object, unless more than its status has changed.
func current[T metav1.Object](old T, objects map[string]T) T {
	if now, exists := objects[keyOf(old)]; exists && kubewatch.SameSpec(old, now) {
		return now
	}
	return old
}
