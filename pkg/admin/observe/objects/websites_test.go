package objects

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestHostsGetTheCertificateThatTheGatewayServes(t *testing.T) {
	t.Parallel()
	of := func(source, name string, expiry int64) SiteCertificate {
		return SiteCertificate{Source: source, Names: []string{name}, NotAfter: time.Unix(expiry, 0)}
	}
	s := siteCertificates{now: time.Unix(5, 0), automatic: []SiteCertificate{of("internal", "old.test", 9)}, ofListener: map[[2]string][]SiteCertificate{
		{"", "https"}: {of("wildcard", "*.a.test", 9), of("exact", "www.a.test", 9), of("replaced", "old.test", 1), of("expired", "b.test", 1)},
	}}
	for host, want := range map[string]string{"x.a.test": "wildcard", "www.a.test": "exact", "x.y.a.test": "", "old.test": "internal", "b.test": "expired"} {
		got, plain := s.find(routing.Attachment{Listener: "https"}, host), s.find(routing.Attachment{Listener: "http"}, host)
		if got.Source != want || plain.Source != "" {
			t.Errorf("%s: got %q, and %q without TLS; want %q", host, got.Source, plain.Source, want)
		}
	}
}

func TestPodWithTwoAddressesIsOneEndpoint(t *testing.T) {
	t.Parallel()
	slice := func(family discoveryv1.AddressType, ip string) discoveryv1.EndpointSlice {
		return discoveryv1.EndpointSlice{AddressType: family, Ports: []discoveryv1.EndpointPort{{Port: new(int32(80))}},
			Endpoints: []discoveryv1.Endpoint{{Addresses: []string{ip}, TargetRef: &corev1.ObjectReference{Name: "web"}}}}
	}
	if got := endpointsOf([]discoveryv1.EndpointSlice{slice("IPv6", "fd00::2"), slice("IPv4", "10.42.0.2")}, ""); fmt.Sprint(got) != "[{web 10.42.0.2 80 true}]" {
		t.Errorf("got %v", got)
	}
}

func TestEndpointsThatTheGatewayIgnoresHaveNoPort(t *testing.T) {
	t.Parallel()
	list := []discoveryv1.EndpointSlice{{
		AddressType: discoveryv1.AddressTypeFQDN,
		Ports:       []discoveryv1.EndpointPort{{Port: new(int32(80))}},
		Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{"nas.test"}}},
	}, {
		AddressType: discoveryv1.AddressTypeIPv4,
		Ports:       []discoveryv1.EndpointPort{{Port: new(int32(80)), Protocol: new(corev1.ProtocolUDP)}},
		Endpoints:   []discoveryv1.Endpoint{{Addresses: []string{"192.0.2.7"}}},
	}}
	if got := endpointsOf(list, ""); fmt.Sprint(got) != "[{ 192.0.2.7 0 true}]" {
		t.Errorf("got %v", got)
	}
}

func TestSiteListsEachExternalNameOnce(t *testing.T) {
	t.Parallel()
	var w Website
	nas := routing.Backend{Weight: 1, Namespace: "home", Service: "nas", Address: "nas.test.:80"}
	w.addBackends(routing.Rule{Backends: []routing.Backend{nas, nas}}, nil)
	if fmt.Sprint(w.External) != "[{home nas nas.test.:80}]" || len(w.Backends) > 0 {
		t.Errorf("got %v and %v", w.External, w.Backends)
	}
}
