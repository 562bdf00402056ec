package servicelb

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// storeDecisions writes the decisions to the status of the Services, as the controller does.
func storeDecisions(v view) {
	for s, d := range decide(v) {
		s.Status, _ = statusOf(s, d)
	}
}

func expectAddresses(t *testing.T, s *corev1.Service, want ...string) {
	t.Helper()
	var got []string
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		got = append(got, ingress.IP)
	}
	if !slices.Equal(got, want) {
		t.Errorf("service %s has the addresses %v, want %v", s.Name, got, want)
	}
}

func TestServiceGetsItsAddressBackAfterAMistake(t *testing.T) {
	t.Parallel()
	for name, mistake := range map[string]func(*corev1.Service){
		"a port of kelp":                  func(s *corev1.Service) { s.Spec.Ports[0].Port = 6443 },
		"a node port of another Service":  func(s *corev1.Service) { s.Spec.Ports[0].Port = 30080 },
		"a request for an address in use": wants("192.0.2.9"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			waiting := service("waiting", 0, 80, own("y"))
			owner := service("owner", 1, 80, own("x"), has(80, "192.0.2.8"))
			v := view{
				services:  []*corev1.Service{waiting, owner, service("other", 2, 80, has(80, "192.0.2.9"))},
				addresses: ranges(t, "192.0.2.8/31"),
				reserved:  inUse{{6443, corev1.ProtocolTCP}: "kelp"},
				allocated: inUse{{30080, corev1.ProtocolTCP}: "service shop/node-port"},
			}
			before := owner.Spec.DeepCopy()
			mistake(owner)
			for range 3 {
				storeDecisions(v)
				expectAddresses(t, owner)
				expectAddresses(t, waiting)
			}
			owner.Spec = *before
			storeDecisions(v)
			expectAddresses(t, owner, "192.0.2.8")
			expectAddresses(t, waiting)
			if len(owner.Status.Conditions) > 0 {
				t.Errorf("the conditions are %+v", owner.Status.Conditions)
			}
		})
	}
}

func TestReservationEndsIfAnotherServiceWasGivenTheAddress(t *testing.T) {
	t.Parallel()
	returned := service("returned", 0, 53, own("x"))
	setReserved(&returned.Status, []netip.Addr{netip.MustParseAddr("192.0.2.8")})
	storeDecisions(view{
		services:  []*corev1.Service{returned, service("other", 1, 80, own("y"), has(80, "192.0.2.8"))},
		addresses: ranges(t, "192.0.2.8/31"),
	})
	expectAddresses(t, returned, "192.0.2.9")
}
