package backend

import (
	"net"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
)

// Port identifies a port of a Service. The name is that in the Service, and can be empty.
type Port struct{ Namespace, Service, Name string }

// Services contains the endpoints of all Services.
type Services struct {
	// DisableProbes makes requests try a silent endpoint again. Set it before the first use.
	DisableProbes bool

	mu       sync.Mutex
	services map[service]*state
}

type service struct{ namespace, name string }

// state contains what is known about a Service.
type state struct {
	slices map[string]slice
	sets   map[string]*Set // by the name of the port, for the ports that routes use
}

// slice contains the fields of an EndpointSlice that the gateway needs.
type slice struct {
	ipv6      bool
	ports     map[string]string // numbers by name
	endpoints []endpoint
}

type endpoint struct {
	address            string
	ready, terminating bool // a terminating endpoint still responds
}

// NewServices returns Services without endpoints.
func NewServices() *Services { return &Services{services: map[service]*state{}} }

// Set returns the endpoints of a port. They change with the Service, which need not exist.
func (s *Services) Set(p Port) *Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.state(service{p.Namespace, p.Service})
	if found.sets[p.Name] == nil {
		found.sets[p.Name] = &Set{}
		found.update()
	}
	return found.sets[p.Name]
}

// Release removes a port that no route uses any more.
func (s *Services) Release(p Port) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := service{p.Namespace, p.Service}
	if found := s.services[key]; found != nil {
		if set := found.sets[p.Name]; set != nil {
			set.released.Store(true)
		}
		delete(found.sets, p.Name)
		s.forget(key)
	}
}

// Update applies a new or changed EndpointSlice.
func (s *Services) Update(object *discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := service{object.Namespace, object.Labels[discoveryv1.LabelServiceName]}
	if key.name == "" || object.AddressType == discoveryv1.AddressTypeFQDN {
		return
	}
	found := s.state(key)
	found.slices[object.Name] = trim(object)
	found.update()
}

// Delete applies the deletion of an EndpointSlice.
func (s *Services) Delete(object *discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := service{object.Namespace, object.Labels[discoveryv1.LabelServiceName]}
	if found := s.services[key]; found != nil {
		delete(found.slices, object.Name)
		found.update()
		s.forget(key)
	}
}

// Replace applies a complete list of EndpointSlices.
func (s *Services) Replace(objects []*discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, found := range s.services {
		clear(found.slices)
	}
	for _, object := range objects {
		if name := object.Labels[discoveryv1.LabelServiceName]; name != "" && object.AddressType != discoveryv1.AddressTypeFQDN {
			s.state(service{object.Namespace, name}).slices[object.Name] = trim(object)
		}
	}
	for key, found := range s.services {
		found.update()
		s.forget(key)
	}
}

func (s *Services) state(key service) *state {
	found := s.services[key]
	if found == nil {
		found = &state{slices: map[string]slice{}, sets: map[string]*Set{}}
		s.services[key] = found
	}
	return found
}

func (s *Services) forget(key service) {
	if found := s.services[key]; len(found.slices) == 0 && len(found.sets) == 0 {
		delete(s.services, key)
	}
}

func trim(object *discoveryv1.EndpointSlice) slice {
	trimmed := slice{ipv6: object.AddressType == discoveryv1.AddressTypeIPv6, ports: map[string]string{}}
	for _, p := range object.Ports {
		if p.Port != nil && (p.Protocol == nil || *p.Protocol == corev1.ProtocolTCP) {
			name := ptr.Deref(p.Name, "")
			trimmed.ports[name] = strconv.Itoa(int(*p.Port))
		}
	}
	for _, e := range object.Endpoints {
		c := e.Conditions
		ready := c.Ready == nil || *c.Ready
		terminating := !ready && c.Terminating != nil && *c.Terminating && c.Serving != nil && *c.Serving
		if len(e.Addresses) > 0 && (ready || terminating) {
			trimmed.endpoints = append(trimmed.endpoints, endpoint{e.Addresses[0], ready, terminating})
		}
	}
	return trimmed
}

// update computes the endpoints of the ports that routes use. Endpoints that remain keep their
// counters.
func (s *state) update() {
	for name, set := range s.sets {
		old := map[string]*Endpoint{}
		for _, e := range set.Endpoints() {
			old[e.Address] = e
		}
		list := []*Endpoint{}
		for _, address := range s.addresses(name) {
			e := old[address]
			if e == nil {
				e = newEndpoint(set, address)
			}
			list = append(list, e)
		}
		set.current.Store(&list)
	}
}

// addresses returns the addresses of the ready endpoints of a port. If there are none, it returns
// those that terminate and still respond. Of a Service with two IP families, it uses IPv4.
func (s *state) addresses(port string) []string {
	var ready, terminating, ready6, terminating6 []string
	for _, slice := range s.slices {
		number, ok := slice.ports[port]
		if !ok {
			continue
		}
		into, last := &ready, &terminating
		if slice.ipv6 {
			into, last = &ready6, &terminating6
		}
		for _, e := range slice.endpoints {
			if e.ready {
				*into = append(*into, net.JoinHostPort(e.address, number))
			} else {
				*last = append(*last, net.JoinHostPort(e.address, number))
			}
		}
	}
	for _, list := range [][]string{ready, ready6, terminating, terminating6} {
		if len(list) > 0 {
			slices.Sort(list)
			return slices.Compact(list)
		}
	}
	return nil
}
