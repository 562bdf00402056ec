package proxy

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Service returns a Service and its EndpointSlices as kube-proxy knows them, or nil. They must not be changed.
func (p *Proxy) Service(name types.NamespacedName) (_ *corev1.Service, list []*discoveryv1.EndpointSlice) {
	s := p.steering.Load()
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.services[name] {
		list = append(list, one.stored)
	}
	return s.objects[name], list
}

// OnServiceAdd passes on a new Service.
func (s *steering) OnServiceAdd(now *corev1.Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followAddresses(s.objects[nameOf(now)], now)
	s.objects[nameOf(now)] = now
	s.Provider.OnServiceAdd(now)
}

// OnServiceUpdate passes on a changed Service.
func (s *steering) OnServiceUpdate(old, now *corev1.Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.followAddresses(s.objects[nameOf(now)], now)
	s.followConflict(s.objects[nameOf(now)], now)
	s.objects[nameOf(now)] = now
	s.Provider.OnServiceUpdate(old, now)
}

// OnServiceDelete passes on a deleted Service.
func (s *steering) OnServiceDelete(old *corev1.Service) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, nameOf(old))
	delete(s.doubts, nameOf(old))
	s.Provider.OnServiceDelete(old)
}
