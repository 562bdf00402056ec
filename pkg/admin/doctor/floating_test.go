package doctor

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/node/floating"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

func TestFloatingAddressesWithoutAHolderAreReported(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]floating.Status{
		"good machines of the cluster have all 1":                          {Node: "one"},
		"problem floating address 192.0.2.5 (API) is in use by a foreign":  {MAC: "02:00:00:00:00:01"},
		"problem floating address 192.0.2.5 (API) has 2 holders: one, two": {Node: "one", Claimants: []string{"one", "two"}},
		"warning floating address 192.0.2.5 (API) stays on node off":       {Node: "off"},
		"problem no machine has floating address 192.0.2.5 (shop/web)":     {Services: []string{"shop/web"}},
		"warning this machine cannot announce floating address 192.0.2.5 ": {Problem: "interface eth0 is down"},
	} {
		s.Address = netip.MustParseAddr("192.0.2.5")
		e := observe.Evidence{Status: &localapi.Status{}, Floating: []floating.Status{s}}
		e.Cluster.Nodes = make([]corev1.Node, 1)
		e.Cluster.Nodes[0].Name = "off"
		got := issue.Group(network.CheckFloating(e))
		if len(got) != 1 || !strings.HasPrefix(string(got[0].Level)+" "+got[0].Text, want) || !strings.Contains(got[0].Cause, s.MAC+s.Problem) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

func TestOtherLoadBalancersBesideServiceLBAreReported(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]string{
		"quay.io/metallb/speaker:v0.15.2":                    "MetalLB",
		"ghcr.io/kube-vip/kube-vip@sha256:0123":              "kube-vip",
		"mirror.example:5000/kube-vip-cloud-provider:v0.0.1": "kube-vip",
		"example.com/speaker:1":                              "",
	} {
		var e observe.Evidence
		pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
		e.Cluster.Pods = []corev1.Pod{pod, pod}
		got := issue.Group(network.CheckOtherLoadBalancers(e))
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.HasPrefix(got[0].Text, want+" runs beside servicelb")) {
			t.Errorf("%s: got %+v, want %q", image, got, want)
		}
		e.Config.Components.Disable = []string{"servicelb"}
		if got := issue.Group(network.CheckOtherLoadBalancers(e)); len(got) > 0 {
			t.Errorf("%s without servicelb: %+v", image, got)
		}
	}
}
