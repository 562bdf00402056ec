package sites

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestServicesWithOtherAddressesThanRequestedAreOneFinding(t *testing.T) {
	t.Parallel()
	var e observe.Evidence
	for _, address := range []string{"192.0.2.53", "192.0.2.54"} {
		var s corev1.Service
		s.Namespace = "dns"
		s.Name = "at-" + address[len(address)-2:]
		s.Spec.LoadBalancerIP = address
		s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "10.0.0.1"}}
		s.Status.Conditions = []metav1.Condition{{Type: "kelp.io/AddressRequestIgnored", Message: "the reason of servicelb"}}
		e.Cluster.LoadBalancers = append(e.Cluster.LoadBalancers, s)
	}
	list := issue.Group(CheckServed(e))
	if len(list) != 1 {
		t.Fatalf("got %+v, want one finding", list)
	}
	got := fmt.Sprint(list[0].Text, list[0].Cause, list[0].Details)
	for _, want := range []string{"dns/at-53 has the address 10.0.0.1", "the reason of servicelb", "dns/at-54", "192.0.2.53, 192.0.2.54"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	e.Config.Components.Disable = []string{"servicelb"}
	if list := issue.Group(CheckServed(e)); len(list) > 0 {
		t.Errorf("with another load balancer: %+v", list)
	}
}

func TestAdviceForOtherClassNamesThePoolOnlyIfItLacksTheAddress(t *testing.T) {
	t.Parallel()
	var e observe.Evidence
	e.Config.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("192.0.2.8/31")}}
	for address, want := range map[string]bool{"192.0.2.9": false, "192.0.2.10": true} {
		advice := fmt.Sprint(adviseOtherClass(e, &corev1.Service{Spec: corev1.ServiceSpec{LoadBalancerIP: address}}))
		if strings.Contains(advice, "loadBalancerAddresses") != want {
			t.Errorf("%s: got %s", address, advice)
		}
	}
}
