package proxy

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	upstream "k8s.io/kubernetes/pkg/proxy"
)

// provider passes the events of kube-proxy on to the part that writes its rules. A Service of type
// LoadBalancer with the address of this node also gets its other addresses. They are not in the status
// of the Service, because all nodes redirect connections to these, and an address such as that of
// docker0 means another machine on each of them.
type provider struct {
	upstream.Provider
	own []netip.Addr // of the node

	mu       sync.Mutex
	topology map[string]string
	others   []netip.Addr                     // the other addresses of this machine
	claims   map[netip.Addr]int               // number of Services that have an address themselves
	services map[types.NamespacedName]service // those with the address of this node
}

// service is a Service as the API has it, and as it was passed on.
type service struct{ stored, passed *corev1.Service }

func newProvider(rules upstream.Provider, own []netip.Addr) *provider {
	return &provider{Provider: rules, own: own, claims: map[netip.Addr]int{}, services: map[types.NamespacedName]service{}}
}

// OnServiceAdd passes on a new Service.
func (p *provider) OnServiceAdd(s *corev1.Service) { p.OnServiceUpdate(nil, s) }

// OnServiceDelete passes on a deleted Service.
func (p *provider) OnServiceDelete(s *corev1.Service) { p.OnServiceUpdate(s, nil) }

// OnServiceUpdate passes on a change. One of the Services can be nil.
func (p *provider) OnServiceUpdate(old, now *corev1.Service) {
	p.mu.Lock()
	defer p.mu.Unlock()
	released := addressesOf(old)
	if old != nil {
		if known, found := p.services[nameOf(old)]; found {
			delete(p.services, nameOf(old))
			old = known.passed
		}
	}
	// No two Services may have the same address and port, not even for a moment.
	p.count(addressesOf(now), 1)
	passed := now
	if slices.ContainsFunc(ingressOf(now), func(a netip.Addr) bool { return slices.Contains(p.own, a) }) {
		passed = p.extended(now)
		p.services[nameOf(now)] = service{now, passed}
	}
	passService(p.Provider, old, passed)
	p.count(released, -1)
}

// passService passes on a change of a Service. Either Service can be nil.
func passService(to upstream.Provider, old, now *corev1.Service) {
	switch {
	case old == nil && now == nil:
	case old == nil:
		to.OnServiceAdd(now)
	case now == nil:
		to.OnServiceDelete(old)
	default:
		to.OnServiceUpdate(old, now)
	}
}

// count changes the claims of addresses, and updates the Services if that concerns this machine.
func (p *provider) count(addresses []netip.Addr, by int) {
	changed := false
	for _, a := range addresses {
		before := p.claims[a]
		if p.claims[a] += by; p.claims[a] == 0 {
			delete(p.claims, a)
		}
		changed = changed || (before == 0 || p.claims[a] == 0) && slices.Contains(p.others, a)
	}
	if changed {
		p.update()
	}
}

// setAddresses sets the other addresses of this machine.
func (p *provider) setAddresses(others []netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Equal(p.others, others) {
		p.others = others
		p.update()
	}
}

func (p *provider) update() {
	for name, s := range p.services {
		passed := p.extended(s.stored)
		p.services[name] = service{s.stored, passed}
		p.Provider.OnServiceUpdate(s.passed, passed)
	}
}

// extended returns a copy of a Service with the other addresses that no Service has itself. kube-proxy
// ignores those of IP families that the Service does not have.
func (p *provider) extended(s *corev1.Service) *corev1.Service {
	s = s.DeepCopy()
	for _, a := range p.others {
		if p.claims[a] == 0 {
			s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: a.String()})
		}
	}
	return s
}

// OnTopologyChange passes on the labels of the node.
func (p *provider) OnTopologyChange(labels map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.topology = maps.Clone(labels)
	p.Provider.OnTopologyChange(labels)
}

// rewrite makes kube-proxy write all rules, and not only those that have changed. No other event does.
func (p *provider) rewrite() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Provider.OnTopologyChange(p.topology)
}

func nameOf(s *corev1.Service) types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.Name}
}

// ingressOf returns the addresses that a load balancer has assigned to a Service, which can be nil.
func ingressOf(s *corev1.Service) []netip.Addr {
	if s == nil {
		return nil
	}
	var list []netip.Addr
	for _, i := range s.Status.LoadBalancer.Ingress {
		if a, err := netip.ParseAddr(i.IP); err == nil {
			list = append(list, a)
		}
	}
	return list
}

// addressesOf returns the addresses of a Service outside the cluster.
func addressesOf(s *corev1.Service) []netip.Addr {
	if s == nil {
		return nil
	}
	list := ingressOf(s)
	for _, text := range s.Spec.ExternalIPs {
		if a, err := netip.ParseAddr(text); err == nil {
			list = append(list, a)
		}
	}
	return list
}
