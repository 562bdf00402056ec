package servicelb

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
)

func TestRequestThatThePoolCannotServeIsExplained(t *testing.T) {
	t.Parallel()
	annotated := func(s *corev1.Service) { s.Annotations = map[string]string{"metallb.io/loadBalancerIPs": "192.0.2.8"} }
	v := view{nodes: []*corev1.Node{node("one", "InternalIP=10.0.0.1")}, addresses: ranges(t, "192.0.2.8/31")}
	for name, c := range map[string]struct {
		service *corev1.Service
		want    string
	}{
		"no request":        {service("a", 0, 80), ""},
		"in the pool":       {service("a", 0, 80, wants("192.0.2.9")), ""},
		"address of a node": {service("a", 0, 80, wants("10.0.0.1")), ""},
		"second request":    {service("a", 0, 80, wants("203.0.113.1"), annotated), "192.0.2.8 and 203.0.113.1, but gets only one"},
		"repeated request":  {service("a", 0, 80, wants("192.0.2.8"), annotated), ""},
		"outside":           {service("a", 0, 80, wants("203.0.113.1")), "203.0.113.1, which network.loadBalancerAddresses does not"},
		"second family":     {service("a", 0, 80, dual, annotated, wants("2001:db8::1")), "2001:db8::1, which network."},
		"other family":      {service("a", 0, 80, wants("2001:db8::1")), "ipFamilies do not contain IPv6"},
		"placeholder":       {service("a", 0, 80, wants("${DNS_IP}")), `"${DNS_IP}", which is not an IP address`},
	} {
		got := newPool(v).whyIgnored(c.service)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := newPool(view{}).whyIgnored(service("a", 0, 80, own("x"))); !strings.Contains(got, "loadBalancerAddresses is empty") {
		t.Errorf("an address of its own without a pool: got %q", got)
	}
}

func TestIgnoredRequestCreatesOneEventUntilThePoolHasTheAddress(t *testing.T) {
	t.Parallel()
	w := newFixture(t, service("dns", 0, 53, wants("192.0.2.53")))
	if _, writes := w.syncOnce(t); strings.Join(writes, ",") != "update services,create events" {
		t.Errorf("writes %v", writes)
	}
	s := w.service(t, "dns")
	if len(s.Status.LoadBalancer.Ingress) != 1 || !strings.Contains(IgnoredRequest(s), "192.0.2.53") {
		t.Errorf("want the address of the node and a condition, got %+v", s.Status)
	}
	if _, writes := w.syncOnce(t); len(writes) > 0 {
		t.Errorf("second writes %v", writes)
	}
	w.cfg.Network.LoadBalancerAddresses = ranges(t, "192.0.2.53")
	w.syncOnce(t)
	if status := w.service(t, "dns").Status; len(status.Conditions) > 0 || status.LoadBalancer.Ingress[0].IP != "192.0.2.53" {
		t.Errorf("with the address in the pool: %+v", status)
	}
}

func TestServiceWithoutAddressNamesItsRequestBeforeThePort(t *testing.T) {
	t.Parallel()
	first := service("first", 0, 80)
	outside := service("outside", 1, 80, wants("203.0.113.1"))
	holder := service("holder", 2, 80, wants("192.0.2.8"))
	late := service("late", 3, 80, wants("192.0.2.8"))
	decisions := decide(view{
		services:  []*corev1.Service{first, outside, holder, late},
		nodes:     []*corev1.Node{node("one", "InternalIP=10.0.0.1")},
		reports:   map[string]inUse{"one": {}},
		addresses: ranges(t, "192.0.2.8"),
	})
	for s, want := range map[*corev1.Service]string{
		outside: "the service requests the address 203.0.113.1, which network.loadBalancerAddresses does not contain",
		late:    "the service requests 192.0.2.8 of network.loadBalancerAddresses, but port 80/TCP is used by service shop/holder",
	} {
		status, _ := statusOf(s, decisions[s])
		c := meta.FindStatusCondition(status.Conditions, corev1.LoadBalancerPortsError)
		if c == nil || !strings.HasPrefix(c.Message, want) {
			t.Errorf("%s: got %+v, want %q", s.Name, c, want)
		}
	}
}

func TestOnlyRealNodePortsKeepServicesFromTheirAddresses(t *testing.T) {
	t.Parallel()
	other := service("other", 0, 80, nodePort(32400))
	other.Spec.Type = corev1.ServiceTypeNodePort
	w := newFixture(t, other,
		service("new", 1, 32400, wants("192.0.2.8")),
		service("earlier", 2, 32400, wants("192.0.2.9"), has(32400, "192.0.2.9")),
		service("udp", 3, 32400, udp, wants("192.0.2.10")),
		service("same", 4, 32401, nodePort(32401), wants("192.0.2.11")))
	w.cfg.Network.LoadBalancerAddresses = ranges(t, "192.0.2.8/30")
	w.syncOnce(t)
	for _, name := range []string{"earlier", "udp", "same"} {
		if status := w.service(t, name).Status; len(status.LoadBalancer.Ingress) != 1 {
			t.Errorf("%s has no address: %+v", name, status)
		}
	}
	c := w.service(t, "new").Status.Conditions
	if len(c) != 1 || !strings.Contains(c[0].Message, "port 32400/TCP is a node port of service shop/other") {
		t.Errorf("conditions %+v", c)
	}
}
