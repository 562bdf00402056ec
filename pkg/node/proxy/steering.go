package proxy

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	upstream "k8s.io/kubernetes/pkg/proxy"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// AvoidedNodes returns the names of the nodes whose pods do not respond, and a channel that is closed when
// they are outdated.
type AvoidedNodes func() (sets.Set[string], <-chan struct{})

// steering passes EndpointSlices on to the rules of kube-proxy, without the endpoints on avoided nodes.
type steering struct {
	upstream.Provider

	mu       sync.Mutex
	avoided  sets.Set[string]
	services map[types.NamespacedName][]*slice
	objects  map[types.NamespacedName]*corev1.Service
	pods     podIndex

	sweeper   sweeper
	doubts    map[types.NamespacedName]map[netip.AddrPort]doubt
	gone      sets.Set[netip.AddrPort]       // until the end of a series of sweeps
	reset     sets.Set[netip.AddrPort]       // those that were gone, until the avoided nodes change
	addressed sets.Set[types.NamespacedName] // Services with a new address, until the end of a series
	released  sets.Set[netip.AddrPort]       // UDP ports that Services have lost in a conflict, until the end of a series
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
	return &steering{
		Provider: rules, services: map[types.NamespacedName][]*slice{}, objects: map[types.NamespacedName]*corev1.Service{}, pods: podIndex{},
		sweeper: sweeper{changed: wakeup.New()}, doubts: map[types.NamespacedName]map[netip.AddrPort]doubt{},
		gone: sets.New[netip.AddrPort](), reset: sets.New[netip.AddrPort](), addressed: sets.New[types.NamespacedName](),
		released: sets.New[netip.AddrPort](),
	}
}

// OnEndpointSliceAdd passes on a new EndpointSlice.
func (s *steering) OnEndpointSliceAdd(now *discoveryv1.EndpointSlice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := serviceOf(now)
	if i := slices.IndexFunc(s.services[name], named(now.Name)); i >= 0 {
		s.pods.count(s.services[name][i].stored, -1)
		s.services[name][i].stored = now
	} else {
		s.services[name] = append(s.services[name], &slice{stored: now})
	}
	s.pods.count(now, 1)
	s.passOn(name)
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
	if i := slices.IndexFunc(s.services[name], named(old.Name)); i >= 0 {
		s.pods.count(s.services[name][i].stored, -1)
	}
	if s.services[name] = slices.DeleteFunc(s.services[name], named(old.Name)); len(s.services[name]) == 0 {
		delete(s.services, name)
	}
	s.passOn(name)
	s.Provider.OnEndpointSliceDelete(old)
}

// follow applies the changes of the avoided nodes until ctx ends.
func (s *steering) follow(ctx context.Context, avoided AvoidedNodes) {
	for ctx.Err() == nil {
		nodes, changed := avoided()
		s.setAvoided(nodes)
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

func (s *steering) setAvoided(nodes sets.Set[string]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.avoided = nodes
	clear(s.reset)
	for name := range s.services {
		s.passOn(name)
	}
	s.sweeper.start()
}

// passOn passes on the changes of the slices of one Service.
func (s *steering) passOn(name types.NamespacedName) {
	list := s.services[name]
	served := s.servedPorts(list)
	s.followDoubts(name, len(served) > 0, time.Now())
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

// servedPorts returns the ports of a Service that have a ready endpoint on a node that is not avoided.
func (s *steering) servedPorts(list []*slice) sets.Set[servicePort] {
	usable := func(e discoveryv1.Endpoint) bool { return isReady(e) && !s.onAvoidedNode(e) }
	served := sets.New[servicePort]()
	for _, one := range list {
		if slices.ContainsFunc(one.stored.Endpoints, usable) {
			served.Insert(portsOf(one.stored)...)
		}
	}
	return served
}

// visible returns a slice without its endpoints on avoided nodes, unless one of its ports has no others.
func (s *steering) visible(stored *discoveryv1.EndpointSlice, served sets.Set[servicePort]) *discoveryv1.EndpointSlice {
	if !slices.ContainsFunc(stored.Endpoints, s.onAvoidedNode) || !served.HasAll(portsOf(stored)...) {
		return stored
	}
	filtered := *stored
	filtered.Endpoints = slices.DeleteFunc(slices.Clone(stored.Endpoints), s.onAvoidedNode)
	return &filtered
}

func (s *steering) onAvoidedNode(e discoveryv1.Endpoint) bool {
	return e.NodeName != nil && s.avoided.Has(*e.NodeName)
}

// hidden returns the addresses of the endpoints that were not passed on. The caller must hold s.mu.
func (s *steering) hidden() sets.Set[netip.Addr] {
	addresses := sets.New[netip.Addr]()
	for _, list := range s.services {
		for _, one := range list {
			if one.passed != one.stored {
				addresses.Insert(s.avoidedAddresses(one.stored)...)
			}
		}
	}
	return addresses
}

func (s *steering) avoidedAddresses(stored *discoveryv1.EndpointSlice) []netip.Addr {
	var list []netip.Addr
	for _, e := range stored.Endpoints {
		for _, text := range e.Addresses {
			if a, err := netip.ParseAddr(text); err == nil && s.onAvoidedNode(e) {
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
