package proxy

import (
	"net/netip"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	upstream "k8s.io/kubernetes/pkg/proxy"

	"github.com/kelp-project/kelp/pkg/apis"
)

// twinSuffix ends the name of a twin. The name of a real Service contains no dot.
const twinSuffix = ".node-ports"

// sourceRanges makes loadBalancerSourceRanges hold at node ports. kube-proxy applies the ranges only at the
// addresses of a load balancer, because it expects the firewall of a cloud in front of the nodes. So it gets such
// a Service without node ports, and a twin with the same endpoints, whose load balancer has these ports at the
// addresses of this machine. A port then opens together with its ranges, in each mode of kube-proxy.
type sourceRanges struct {
	upstream.Provider

	mu        sync.Mutex
	enabled   bool                                                  // whether kelp's load balancer runs
	addresses []netip.Addr                                          // on which node ports are open
	limited   map[types.NamespacedName]limitedService               // the Services for which hasRanges is true
	slices    map[types.NamespacedName][]*discoveryv1.EndpointSlice // of all Services, because each can get ranges
}

// limitedService is a Service as it came, and as it was passed on. Its twin can be nil.
type limitedService struct{ stored, passed, twin *corev1.Service }

func newSourceRanges(rules upstream.Provider) *sourceRanges {
	return &sourceRanges{
		Provider: rules,
		limited:  map[types.NamespacedName]limitedService{},
		slices:   map[types.NamespacedName][]*discoveryv1.EndpointSlice{},
	}
}

// hasRanges reports whether a Service has source ranges, and asks for no other load balancer than kelp's. Another
// load balancer may reach the node ports from addresses of its own.
func hasRanges(s *corev1.Service) bool {
	return apis.SelectsServiceLB(s) && len(apis.SourceRanges(s)) > 0
}

// configure sets whether kelp's load balancer runs, and the addresses on which node ports are open.
func (r *sourceRanges) configure(enabled bool, addresses []netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.enabled == enabled && slices.Equal(r.addresses, addresses) {
		return
	}
	r.enabled, r.addresses = enabled, addresses
	for name, s := range r.limited {
		r.update(name, s.stored, s.stored)
	}
}

// OnServiceAdd passes on a new Service.
func (r *sourceRanges) OnServiceAdd(now *corev1.Service) { r.OnServiceUpdate(nil, now) }

// OnServiceDelete passes on a deleted Service.
func (r *sourceRanges) OnServiceDelete(old *corev1.Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.update(nameOf(old), old, nil)
}

// OnServiceUpdate passes on a changed Service.
func (r *sourceRanges) OnServiceUpdate(old, now *corev1.Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.update(nameOf(now), old, now)
}

// update passes on a change of a Service and of its twin. One of the Services can be nil.
func (r *sourceRanges) update(name types.NamespacedName, old, now *corev1.Service) {
	before, found := r.limited[name]
	if !found {
		before.passed = old
	}
	after := limitedService{stored: now, passed: now}
	if now != nil && hasRanges(now) {
		if r.enabled {
			after.passed, after.twin = split(now, r.addresses)
		}
		r.limited[name] = after
	} else {
		delete(r.limited, name)
	}
	passService(r.Provider, before.passed, after.passed)
	passService(r.Provider, before.twin, after.twin)
	for _, slice := range r.slices[name] {
		if before.twin == nil && after.twin != nil {
			r.Provider.OnEndpointSliceAdd(twinSlice(slice))
		} else if before.twin != nil && after.twin == nil {
			r.Provider.OnEndpointSliceDelete(twinSlice(slice))
		}
	}
}

// OnEndpointSliceAdd passes on a new EndpointSlice.
func (r *sourceRanges) OnEndpointSliceAdd(now *discoveryv1.EndpointSlice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Provider.OnEndpointSliceAdd(now)
	if r.store(now) {
		r.Provider.OnEndpointSliceAdd(twinSlice(now))
	}
}

// OnEndpointSliceUpdate passes on a changed EndpointSlice. Both must belong to the same Service.
func (r *sourceRanges) OnEndpointSliceUpdate(old, now *discoveryv1.EndpointSlice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Provider.OnEndpointSliceUpdate(old, now)
	if r.store(now) {
		r.Provider.OnEndpointSliceUpdate(twinSlice(old), twinSlice(now))
	}
}

// OnEndpointSliceDelete passes on a deleted EndpointSlice.
func (r *sourceRanges) OnEndpointSliceDelete(old *discoveryv1.EndpointSlice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Provider.OnEndpointSliceDelete(old)
	r.forget(old)
	if r.limited[serviceOf(old)].twin != nil {
		r.Provider.OnEndpointSliceDelete(twinSlice(old))
	}
}

// store replaces a slice, and reports whether its Service has a twin.
func (r *sourceRanges) store(slice *discoveryv1.EndpointSlice) (hasTwin bool) {
	r.forget(slice)
	name := serviceOf(slice)
	r.slices[name] = append(r.slices[name], slice)
	return r.limited[name].twin != nil
}

func (r *sourceRanges) forget(slice *discoveryv1.EndpointSlice) {
	name := serviceOf(slice)
	r.slices[name] = slices.DeleteFunc(r.slices[name], func(s *discoveryv1.EndpointSlice) bool { return s.Name == slice.Name })
	if len(r.slices[name]) == 0 {
		delete(r.slices, name)
	}
}

// split returns a Service without its node ports, and the twin that serves them. The twin is nil if there are none.
func split(s *corev1.Service, addresses []netip.Addr) (rest, twin *corev1.Service) {
	rest = s.DeepCopy()
	rest.Spec.LoadBalancerSourceRanges = apis.SourceRanges(rest) // kube-proxy reads only the field
	twin = rest.DeepCopy()
	twin.Name += twinSuffix
	twin.Spec.Type = corev1.ServiceTypeNodePort // The Service itself answers the health checks.
	twin.Spec.Ports, twin.Spec.ExternalIPs, twin.Status.LoadBalancer.Ingress = nil, nil, nil
	for _, a := range addresses {
		twin.Status.LoadBalancer.Ingress = append(twin.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: a.String()})
	}
	for i, p := range s.Spec.Ports {
		rest.Spec.Ports[i].NodePort = 0
		// No two Services may have the same address and port.
		isOwnPort := slices.ContainsFunc(s.Spec.Ports, func(own corev1.ServicePort) bool { return own.Port == p.NodePort && own.Protocol == p.Protocol })
		if p.NodePort != 0 && !isOwnPort {
			p.Port, p.NodePort = p.NodePort, 0
			twin.Spec.Ports = append(twin.Spec.Ports, p)
		}
	}
	if len(twin.Spec.Ports) == 0 {
		return rest, nil
	}
	return rest, twin
}

// twinSlice returns a slice for the twin of its Service. They share their endpoints.
func twinSlice(s *discoveryv1.EndpointSlice) *discoveryv1.EndpointSlice {
	twin := *s
	twin.ObjectMeta = metav1.ObjectMeta{
		Namespace: s.Namespace, Name: s.Name + twinSuffix,
		Labels: map[string]string{discoveryv1.LabelServiceName: serviceOf(s).Name + twinSuffix},
	}
	return &twin
}
