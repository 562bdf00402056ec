package proxy

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
)

// doubtTime is how long after the return of a node its pods may turn out to be gone, as after a reboot.
const doubtTime = 2 * time.Minute

// doubt is about an endpoint whose node was avoided. If it ends, it may not have closed its connections.
// Other endpoints keep theirs when they leave a Service: the pod closes them, or still serves them.
type doubt struct {
	node     string
	returned time.Time // when the node was no longer avoided
}

// at returns the doubt at a later time, and whether it is still open.
func (d doubt) at(now time.Time, avoided sets.Set[string]) (doubt, bool) {
	if d.returned.IsZero() && !avoided.Has(d.node) {
		d.returned = now
	}
	return d, d.returned.IsZero() || now.Sub(d.returned) <= doubtTime
}

// stale says which tracked connections lead nowhere.
type stale struct {
	// hidden are endpoints that get no new connections. Those without an answer are stale.
	hidden sets.Set[netip.Addr]
	// gone are the TCP ports of pods that will not return.
	gone sets.Set[netip.AddrPort]
	// udp has the endpoints for the UDP ports at new and released addresses of Services. Flows to others are stale.
	udp map[netip.AddrPort]sets.Set[netip.Addr]
}

func (s stale) empty() bool { return len(s.hidden)+len(s.gone)+len(s.udp) == 0 }

// followDoubts notes the endpoints of a Service that are on avoided nodes, and finds those that are gone.
// It waits for another endpoint, because that is what resets their connections.
func (s *steering) followDoubts(name types.NamespacedName, served bool, now time.Time) {
	doubts := s.doubts[name]
	if len(doubts) == 0 && len(s.avoided) == 0 {
		return
	}
	if doubts == nil {
		doubts = map[netip.AddrPort]doubt{}
	}
	lasting := sets.New[netip.AddrPort]()
	for _, one := range s.services[name] {
		for address, e := range endpointsOf(one.stored) {
			avoided := s.onAvoidedNode(e)
			ending := avoided && ptr.Deref(e.Conditions.Terminating, false)
			for _, port := range one.stored.Ports {
				if !isTCP(port) {
					continue
				}
				endpoint := netip.AddrPortFrom(address, uint16(*port.Port))
				if _, known := doubts[endpoint]; avoided && (known || !s.reset.Has(endpoint)) {
					doubts[endpoint] = doubt{node: *e.NodeName}
				}
				if !ending {
					lasting.Insert(endpoint)
				}
			}
		}
	}
	for endpoint, d := range doubts {
		d, open := d.at(now, s.avoided)
		doubts[endpoint] = d
		switch {
		case !open:
			delete(doubts, endpoint)
		case served && !lasting.Has(endpoint):
			delete(doubts, endpoint)
			s.gone.Insert(endpoint)
			s.reset.Insert(endpoint)
			s.sweeper.start()
		}
	}
	s.doubts[name] = doubts
	if len(doubts) == 0 || len(s.services[name]) == 0 && s.objects[name] == nil {
		delete(s.doubts, name)
	}
}

// followAddresses notes a Service with UDP that has got an address. kube-proxy removes stale flows only
// when endpoints change, and only for the addresses of that moment.
func (s *steering) followAddresses(old, now *corev1.Service) {
	before := addressesOf(old)
	added := slices.ContainsFunc(addressesOf(now), func(a netip.Addr) bool { return !slices.Contains(before, a) })
	if added && slices.ContainsFunc(now.Spec.Ports, func(p corev1.ServicePort) bool { return p.Protocol == corev1.ProtocolUDP }) {
		s.addressed.Insert(nameOf(now))
		s.sweeper.start()
	}
}

// followConflict notes the UDP ports that a Service has given back to a process of the host. A client that
// keeps sending from one port, as WireGuard does, would otherwise reach the pod forever.
func (s *steering) followConflict(old, now *corev1.Service) {
	if !meta.IsStatusConditionTrue(now.Status.Conditions, corev1.LoadBalancerPortsError) {
		return
	}
	kept := addressesOf(now)
	for _, address := range addressesOf(old) {
		for _, port := range old.Spec.Ports {
			if port.Protocol == corev1.ProtocolUDP && !slices.Contains(kept, address) {
				s.released.Insert(netip.AddrPortFrom(address, uint16(port.Port)))
				s.sweeper.start()
			}
		}
	}
}

// stale returns what a sweep removes. After the last one of a series, it forgets what has changed.
func (s *steering) stale(last bool) stale {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := stale{hidden: s.hidden(), gone: maps.Clone(s.gone), udp: map[netip.AddrPort]sets.Set[netip.Addr]{}}
	for port := range s.released {
		found.udp[port] = sets.New(port.Addr()) // the host itself
	}
	for name := range s.addressed {
		s.addUDP(found.udp, name)
	}
	if last {
		clear(s.gone)
		clear(s.addressed)
		clear(s.released)
	}
	return found
}

func (s *steering) addUDP(udp map[netip.AddrPort]sets.Set[netip.Addr], name types.NamespacedName) {
	endpoints := sets.New[netip.Addr]()
	for _, one := range s.services[name] {
		for address, e := range endpointsOf(one.passed) {
			if isReady(e) {
				endpoints.Insert(address)
			}
		}
	}
	service := s.objects[name]
	if service == nil || len(endpoints) == 0 { // kube-proxy sweeps when it gets one
		return
	}
	for _, address := range addressesOf(service) {
		for _, port := range service.Spec.Ports {
			if port.Protocol == corev1.ProtocolUDP {
				udp[netip.AddrPortFrom(address, uint16(port.Port))] = endpoints
			}
		}
	}
}
