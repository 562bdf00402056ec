package proxy

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	upstream "k8s.io/kubernetes/pkg/proxy"
	"k8s.io/utils/ptr"
)

// SilentNodes returns the names of the nodes that do not respond, and a channel that is closed when they
// are outdated.
type SilentNodes func() (sets.Set[string], <-chan struct{})

// steering passes EndpointSlices on to the rules of kube-proxy, without the endpoints on silent nodes.
type steering struct {
	upstream.Provider

	mu       sync.Mutex
	silent   sets.Set[string]
	services map[types.NamespacedName][]*slice
	objects  map[types.NamespacedName]*corev1.Service
}

// slice is an EndpointSlice as the API has it, and as it was passed on.
type slice struct{ stored, passed *discoveryv1.EndpointSlice }

// servicePort is a port of a Service in one IP family.
type servicePort struct {
	family   discoveryv1.AddressType
	name     string
	protocol corev1.Protocol
}

func newSteering(rules upstream.Provider) *steering {
	return &steering{Provider: rules, services: map[types.NamespacedName][]*slice{}, objects: map[types.NamespacedName]*corev1.Service{}}
}

// OnEndpointSliceAdd passes on a new EndpointSlice.
func (s *steering) OnEndpointSliceAdd(now *discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := serviceOf(now)
	if i := slices.IndexFunc(s.services[name], named(now.Name)); i >= 0 {
		s.services[name][i].stored = now
	} else {
		s.services[name] = append(s.services[name], &slice{stored: now})
	}
	s.passOn(s.services[name])
}

// OnEndpointSliceUpdate passes on a changed EndpointSlice.
func (s *steering) OnEndpointSliceUpdate(old, now *discoveryv1.EndpointSlice) {
	if serviceOf(old) != serviceOf(now) {
		s.OnEndpointSliceDelete(old)
	}
	s.OnEndpointSliceAdd(now)
}

// OnEndpointSliceDelete passes on a deleted EndpointSlice.
func (s *steering) OnEndpointSliceDelete(old *discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := serviceOf(old)
	if s.services[name] = slices.DeleteFunc(s.services[name], named(old.Name)); len(s.services[name]) == 0 {
		delete(s.services, name)
	}
	s.passOn(s.services[name])
	s.Provider.OnEndpointSliceDelete(old)
}

// follow applies the changes of the silent nodes until ctx ends.
func (s *steering) follow(ctx context.Context, silent SilentNodes, applied func()) {
	for ctx.Err() == nil {
		nodes, changed := silent()
		s.setSilent(nodes)
		applied()
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

func (s *steering) setSilent(nodes sets.Set[string]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = nodes
	for _, list := range s.services {
		s.passOn(list)
	}
}

// passOn passes on the changes of the slices of one Service.
func (s *steering) passOn(list []*slice) {
	served := s.servedPorts(list)
	for _, one := range list {
		before := one.passed
		one.passed = s.visible(one.stored, served)
		if before == nil {
			s.Provider.OnEndpointSliceAdd(one.passed)
		} else if before != one.passed {
			s.Provider.OnEndpointSliceUpdate(before, one.passed)
		}
	}
}

// servedPorts returns the ports of a Service that have a ready endpoint on a node that is not silent.
func (s *steering) servedPorts(list []*slice) sets.Set[servicePort] {
	usable := func(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) && !s.onSilentNode(e) }
	served := sets.New[servicePort]()
	for _, one := range list {
		if slices.ContainsFunc(one.stored.Endpoints, usable) {
			served.Insert(portsOf(one.stored)...)
		}
	}
	return served
}

// visible returns a slice without its endpoints on silent nodes, unless one of its ports has no others.
func (s *steering) visible(stored *discoveryv1.EndpointSlice, served sets.Set[servicePort]) *discoveryv1.EndpointSlice {
	if !slices.ContainsFunc(stored.Endpoints, s.onSilentNode) || !served.HasAll(portsOf(stored)...) {
		return stored
	}
	filtered := *stored
	filtered.Endpoints = slices.DeleteFunc(slices.Clone(stored.Endpoints), s.onSilentNode)
	return &filtered
}

func (s *steering) onSilentNode(e discoveryv1.Endpoint) bool {
	return e.NodeName != nil && s.silent.Has(*e.NodeName)
}

// hidden returns the addresses of the endpoints that were not passed on.
func (s *steering) hidden() sets.Set[netip.Addr] {
	s.mu.Lock()
	defer s.mu.Unlock()
	addresses := sets.New[netip.Addr]()
	for _, list := range s.services {
		for _, one := range list {
			if one.passed != one.stored {
				addresses.Insert(s.silentAddresses(one.stored)...)
			}
		}
	}
	return addresses
}

func (s *steering) silentAddresses(stored *discoveryv1.EndpointSlice) []netip.Addr {
	var list []netip.Addr
	for _, e := range stored.Endpoints {
		for _, text := range e.Addresses {
			if a, err := netip.ParseAddr(text); err == nil && s.onSilentNode(e) {
				list = append(list, a)
			}
		}
	}
	return list
}

func named(name string) func(*slice) bool {
	return func(s *slice) bool { return s.stored.Name == name }
}

func serviceOf(s *discoveryv1.EndpointSlice) types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.Labels[discoveryv1.LabelServiceName]}
}

func portsOf(s *discoveryv1.EndpointSlice) []servicePort {
	var list []servicePort
	for _, p := range s.Ports {
		if p.Port != nil {
			list = append(list, servicePort{s.AddressType, ptr.Deref(p.Name, ""), ptr.Deref(p.Protocol, corev1.ProtocolTCP)})
		}
	}
	return list
}
