package doctor

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/paths"
)

func TestBlockedPathIsTheCauseOfDNSProblems(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.DNS = observe.DNS{Server: "10.43.0.10", Err: "timeout"}
	e.Host = []issue.Issue{issue.NewWarning(issue.SubjectFirewall, "the firewall drops packets", "")}
	e.Paths = &paths.Report{Confirmed: true, Problem: &health.Problem{Code: health.PathBlocked, Severity: health.Error, Remedy: "ufw allow"}}
	r := Diagnose(e)
	if f := r.Findings[0]; r.Count(issue.Problem) != 1 || f.Code != health.PathBlocked || len(f.Effects) != 2 || f.Next[0] != "ufw allow" {
		t.Errorf("got %+v", r.Findings)
	}
}

func TestSourceRangesCloseTheNodePortUnlessAnotherBalancerServesIt(t *testing.T) {
	t.Parallel()
	s := corev1.Service{Spec: corev1.ServiceSpec{ClusterIPs: []string{"10.43.0.5"}, Ports: []corev1.ServicePort{{Port: 5432, NodePort: 30432, Protocol: "TCP"}}}}
	s.Namespace, s.Name, s.Status.LoadBalancer.Ingress = "shop", "db", []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
	s.Spec.Type = corev1.ServiceTypeLoadBalancer
	want := []string{"5432/tcp: Service shop/db", "30432/tcp: node port of Service shop/db"}
	for i, c := range []struct{ ranges, disabled []string }{{}, {[]string{"10.0.0.0/8"}, []string{"servicelb"}}, {ranges: []string{"10.0.0.0/8"}}} {
		var e observe.Evidence
		s.Spec.LoadBalancerSourceRanges, e.Config.Components.Disable = c.ranges, c.disabled
		e.OpenPorts = observe.ServicePorts(e.Config, []corev1.Service{s}, netip.MustParseAddr("192.0.2.1"))
		var got []string
		for _, f := range issue.Group(network.CheckOpenPorts(e)) {
			if f.Level == issue.Warning {
				got = f.Details
			}
		}
		if !slices.Equal(got, want[i:]) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
