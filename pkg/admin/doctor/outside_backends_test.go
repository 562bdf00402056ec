package doctor

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	readyAddress = "addressType: IPv4, endpoints: [{addresses: [192.0.2.7]}], "
	workingSlice = readyAddress + "ports: [{name: http, port: 8006}]"
)

// withCustomSlice returns a cluster with a site whose Service has the port http and no selector. The Service
// has an EndpointSlice with these fields, unless they are empty.
func withCustomSlice(t *testing.T, fields string) observe.Evidence {
	t.Helper()
	e := healthy()
	backend := addSite(&e)
	backend.PortName = "http"
	backend.Endpoints = nil
	e.Cluster.Pods = e.Cluster.Pods[1:]
	e.Cluster.Services[0].Spec = corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}
	if fields != "" {
		slice := decoded[discoveryv1.EndpointSlice](t, "{metadata: {namespace: shop, labels: {kubernetes.io/service-name: web}}, "+fields+"}")
		e.Cluster.CustomSlices = []discoveryv1.EndpointSlice{slice}
	}
	return e
}

func TestFaultsOfCustomSlicesAreNamedWithoutRequest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fields, want string
		hasAddress   bool
	}{
		{"", "has no selector and no EndpointSlice", false},
		{readyAddress + "ports: [{port: 80}]", `has the TCP port "http", but its EndpointSlices have only a TCP port without a name`, true},
		{readyAddress + "ports: [{name: http, port: 80, protocol: UDP}]", `have only the UDP port "http"`, true},
		{readyAddress + "ports: []", "have no port number", true},
		{"addressType: FQDN, endpoints: [{addresses: [nas.test]}]", "addressType FQDN", false},
		{"addressType: IPv4, endpoints: [{addresses: [192.0.2.7], conditions: {ready: false}}]", "has no ready address", false},
	} {
		e := withCustomSlice(t, c.fields)
		if c.hasAddress {
			e.Cluster.Websites[0].Backends[0].Endpoints = []objects.Endpoint{{IP: "192.0.2.7", Ready: true}}
		}
		checkOneFinding(t, e, "is down (503)", c.want, "get endpointslices")

		e.Cluster.Websites = nil
		checkOneFinding(t, e, "Service shop/web refuses connections", c.want)
	}
}

func TestServiceWithCustomSlicesIsNotBlamedWithoutEvidence(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*observe.Evidence){
		"one port works": func(e *observe.Evidence) {
			e.Cluster.Services[0].Spec.Ports = []corev1.ServicePort{{Name: "unused"}, {Name: "http"}}
			e.Cluster.CustomSlices = withCustomSlice(t, workingSlice).Cluster.CustomSlices
		},
		"a selector beside the slice": func(e *observe.Evidence) {
			e.Cluster.Services[0].Spec.Type = corev1.ServiceTypeNodePort
			e.Cluster.Services[0].Spec.Selector = map[string]string{"app": "nas"}
			e.Cluster.CustomSlices = withCustomSlice(t, workingSlice).Cluster.CustomSlices
		},
		"unread slices":    func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"routes": "timeout"} },
		"headless":         func(e *observe.Evidence) { e.Cluster.Services[0].Spec.ClusterIP = corev1.ClusterIPNone },
		"an external name": func(e *observe.Evidence) { e.Cluster.Services[0].Spec.Type = corev1.ServiceTypeExternalName },
	} {
		e := withCustomSlice(t, "")
		e.Cluster.Websites = nil
		change(&e)
		if found := append(issue.Group(sites.CheckClosedServices(e)), issue.Group(sites.Check(e))...); len(found) > 0 {
			t.Errorf("%s: got %+v", name, found)
		}
		if verdicts := sites.CheckServices(e); len(verdicts) > 0 {
			t.Errorf("%s: got %+v", name, verdicts)
		}
	}
}

func TestFailedRequestsNameExternalName(t *testing.T) {
	t.Parallel()
	e := healthy()
	addSite(&e)
	e.Cluster.Websites[0].Backends = nil
	e.Cluster.Websites[0].External = []objects.ExternalBackend{{Namespace: "shop", Service: "web", Address: "nas.test.:5000"}}
	e.Traffic.Errors = routing.RecentErrors{"Ingress/shop/web": {routing.BackendName: 1}}
	checkOneFinding(t, e, "backend-name", "forwards to nas.test:5000", "resolve its name")
}
