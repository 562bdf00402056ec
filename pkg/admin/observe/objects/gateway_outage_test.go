package objects

import (
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestGatewayFailsIfNoneOfItsPodsIsReady(t *testing.T) {
	t.Parallel()
	pod := func(namespace, service string, ready bool) (s discoveryv1.EndpointSlice) {
		s.Namespace, s.Labels = namespace, map[string]string{discoveryv1.LabelServiceName: service}
		s.Endpoints = []discoveryv1.Endpoint{{Addresses: []string{"10.42.0.5"}, Conditions: discoveryv1.EndpointConditions{Ready: &ready}}}
		return s
	}
	unready := pod(routing.Namespace, "gateway", false)
	got := problemsOfGateway([]discoveryv1.EndpointSlice{unready, pod("shop", "gateway", true), pod(routing.Namespace, "other", true)})
	if len(got) != 1 || !got[0].Failing {
		t.Errorf("got %+v, want an outage", got)
	}
	for name, all := range map[string][]discoveryv1.EndpointSlice{"no gateway": nil, "one pod is ready": {pod(routing.Namespace, "gateway", true), unready}} {
		if got := problemsOfGateway(all); got != nil {
			t.Errorf("%s: got %+v, want no problem", name, got)
		}
	}
}
