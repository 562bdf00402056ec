package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	upstream "k8s.io/kubernetes/pkg/proxy"
)

// tracked is the state from which kube-proxy writes its rules, computed by kube-proxy's own code.
type tracked struct {
	upstream.Provider
	serviceChanges  *upstream.ServiceChangeTracker
	endpointChanges *upstream.EndpointsChangeTracker
	services        upstream.ServicePortMap
	endpoints       upstream.EndpointsMap
}

func newTracked() *tracked {
	return &tracked{
		serviceChanges:  upstream.NewServiceChangeTracker(corev1.IPv4Protocol, nil, nil),
		endpointChanges: upstream.NewEndpointsChangeTracker(corev1.IPv4Protocol, "node", nil, nil),
		services:        upstream.ServicePortMap{}, endpoints: upstream.EndpointsMap{},
	}
}

func (r *tracked) OnServiceAdd(s *corev1.Service)           { r.serviceChanges.Update(nil, s) }
func (r *tracked) OnServiceUpdate(old, now *corev1.Service) { r.serviceChanges.Update(old, now) }
func (r *tracked) OnServiceDelete(s *corev1.Service)        { r.serviceChanges.Update(s, nil) }

func (r *tracked) OnEndpointSliceAdd(s *discoveryv1.EndpointSlice) {
	r.endpointChanges.EndpointSliceUpdate(s, false)
}

func (r *tracked) OnEndpointSliceUpdate(_, s *discoveryv1.EndpointSlice) { r.OnEndpointSliceAdd(s) }

func (r *tracked) OnEndpointSliceDelete(s *discoveryv1.EndpointSlice) {
	r.endpointChanges.EndpointSliceUpdate(s, true)
}

// open returns each way into a Service from outside, with its clients and its endpoints.
func (r *tracked) open() string {
	r.services.Update(r.serviceChanges)
	r.endpoints.Update(r.endpointChanges)
	var ways []string
	for name, port := range r.services {
		for _, ip := range port.LoadBalancerVIPs() {
			ways = append(ways, fmt.Sprintf("%s:%d for %v to %v", ip, port.Port(), port.LoadBalancerSourceRanges(), r.endpoints[name]))
		}
		if port.NodePort() != 0 {
			ways = append(ways, fmt.Sprintf("*:%d for all to %v", port.NodePort(), r.endpoints[name]))
		}
	}
	slices.Sort(ways)
	return strings.Join(ways, "; ")
}

func TestNodePortsGetTheSourceRangesOfTheirService(t *testing.T) {
	t.Parallel()
	rules := newTracked()
	r := newSourceRanges(rules)
	r.configure(true, addrs("10.0.0.1"))
	db := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}, Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, ClusterIP: "10.43.0.5", Ports: []corev1.ServicePort{{Port: 5432, NodePort: 30432, Protocol: corev1.ProtocolTCP}},
	}}
	change := func(edit func(*corev1.Service)) {
		old := db
		db = db.DeepCopy()
		edit(db)
		r.OnServiceUpdate(old, db)
	}
	pod := func(address string) *discoveryv1.EndpointSlice {
		return &discoveryv1.EndpointSlice{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db-1", Labels: map[string]string{discoveryv1.LabelServiceName: "db"}}, AddressType: discoveryv1.AddressTypeIPv4,
			Endpoints: []discoveryv1.Endpoint{{Addresses: []string{address}}},
			Ports:     []discoveryv1.EndpointPort{{Name: new(""), Port: new(int32(1)), Protocol: new(corev1.ProtocolTCP)}},
		}
	}
	const forAll, limited = "*:30432 for all to [10.42.0.8:1]", "10.0.0.2:30432 for [192.0.2.0/24] to [10.42.0.8:1]"
	for _, step := range []struct {
		name string
		do   func()
		want string
	}{
		{"no ranges", func() { r.OnEndpointSliceAdd(pod("10.42.0.7")); r.OnServiceAdd(db) }, "*:30432 for all to [10.42.0.7:1]"},
		{"ranges", func() {
			change(func(s *corev1.Service) { s.Spec.LoadBalancerSourceRanges = []string{"192.0.2.0/24"} })
		}, "10.0.0.1:30432 for [192.0.2.0/24] to [10.42.0.7:1]"},
		{"another pod", func() { r.OnEndpointSliceUpdate(pod("10.42.0.7"), pod("10.42.0.8")) }, "10.0.0.1:30432 for [192.0.2.0/24] to [10.42.0.8:1]"},
		{"another address", func() { r.configure(true, addrs("10.0.0.2")) }, limited},
		{"servicelb is disabled", func() { r.configure(false, addrs("10.0.0.2")) }, forAll},
		{"servicelb is enabled", func() { r.configure(true, addrs("10.0.0.2")) }, limited},
		{"another class", func() { change(func(s *corev1.Service) { s.Spec.LoadBalancerClass = new("cloud") }) }, forAll},
		{"the class of kelp", func() { change(func(s *corev1.Service) { s.Spec.LoadBalancerClass = new("kelp.io/servicelb") }) }, limited},
		{"no pod", func() { r.OnEndpointSliceDelete(pod("10.42.0.8")) }, "10.0.0.2:30432 for [192.0.2.0/24] to []"},
		{"the node port is its own port", func() {
			change(func(s *corev1.Service) {
				s.Spec.Ports[0].Port, s.Status.LoadBalancer.Ingress = 30432, []corev1.LoadBalancerIngress{{IP: "10.0.0.2"}}
			})
		}, "10.0.0.2:30432 for [192.0.2.0/24] to []"},
		{"two ports again", func() { change(func(s *corev1.Service) { s.Spec.Ports[0].Port = 5432 }) },
			"10.0.0.2:30432 for [192.0.2.0/24] to []; 10.0.0.2:5432 for [192.0.2.0/24] to []"},
		{"the annotation instead of the field", func() {
			change(func(s *corev1.Service) {
				s.Spec.LoadBalancerSourceRanges, s.Annotations = nil, map[string]string{corev1.AnnotationLoadBalancerSourceRangesKey: "192.0.2.0/25, 10.1.0.0/16"}
			})
		}, "10.0.0.2:30432 for [192.0.2.0/25 10.1.0.0/16] to []; 10.0.0.2:5432 for [192.0.2.0/25 10.1.0.0/16] to []"},
		{"deleted", func() { r.OnServiceDelete(db) }, ""},
	} {
		step.do()
		if got := rules.open(); got != step.want {
			t.Fatalf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
	if len(r.limited)+len(r.slices)+len(rules.endpoints) > 0 {
		t.Errorf("%v, %v and %v are left", r.limited, r.slices, rules.endpoints)
	}
}
