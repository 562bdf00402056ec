package doctor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
)

func (a application) service() *corev1.Service {
	list := a.e.Cluster.Services
	return &list[slices.IndexFunc(list, func(s corev1.Service) bool { return s.Name == a.name })]
}

// listen sets what the node says about the TCP sockets of a pod.
func (a application) listen(i int, addresses ...string) {
	var listening podsockets.Listening
	for _, address := range addresses {
		listening.TCP = append(listening.TCP, netip.MustParseAddrPort(address))
	}
	a.setSockets(i, observe.PodSockets{Listening: listening, Seen: true})
}

func (a application) setSockets(i int, sockets observe.PodSockets) {
	if a.e.Sockets == nil {
		a.e.Sockets = map[types.UID]observe.PodSockets{}
	}
	a.pod(i).UID = types.UID(a.pod(i).Name)
	a.e.Sockets[a.pod(i).UID] = sockets
}

func (a application) removeSite() {
	a.e.Cluster.Websites = slices.DeleteFunc(a.e.Cluster.Websites, func(w objects.Website) bool { return w.Name == a.name })
}

func (a application) makeHeadlessForSite() {
	a.service().Spec.Type = corev1.ServiceTypeClusterIP
	a.service().Spec.ClusterIP = corev1.ClusterIPNone
	addApplication(a.e, "web", 1).pod(0).Spec.Containers[0].Env = []corev1.EnvVar{{Name: "MQTT_HOST", Value: a.name}}
}

// addBroker adds a NodePort Service without a site, whose two pods listen only on localhost.
func addBroker(e *observe.Evidence) application {
	a := addApplication(e, "broker", 2)
	a.service().Spec.Type = corev1.ServiceTypeNodePort
	a.service().Spec.Ports = []corev1.ServicePort{{Port: 1883, TargetPort: intstr.FromInt32(1883)}}
	a.listen(0, "127.0.0.1:1883")
	a.listen(1, "[::1]:1883")
	return a
}

func TestServiceFailsOnlyIfNoPortCanWork(t *testing.T) {
	t.Parallel()
	const down = "service-down Service/shop/broker warning"
	udp := observe.PodSockets{Seen: true, Listening: podsockets.Listening{UDP: []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:1883")}}}
	for name, c := range map[string]struct {
		change func(application)
		state  issue.State // empty if there is no verdict
		alerts []string
	}{
		"only IPv6": {func(a application) {
			a.service().Spec.IPFamilies = []corev1.IPFamily{corev1.IPv4Protocol}
			a.listen(0, "[::]:1883")
		}, issue.Failing, []string{down}},
		"one of two IP families": {func(a application) {
			a.service().Spec.IPFamilies = []corev1.IPFamily{corev1.IPv6Protocol, corev1.IPv4Protocol}
			a.listen(0, "0.0.0.0:1883")
		}, issue.Ready, nil},
		"a silenced Deployment": {func(a application) {
			a.deployment().Annotations = map[string]string{objects.AlertsAnnotation: "false"}
		}, issue.Failing, nil},
		"only localhost":  {func(application) {}, issue.Failing, []string{down}},
		"one pod listens": {func(a application) { a.listen(1, "[::]:1883") }, issue.Ready, nil},
		"on the pod's IP": {func(a application) { a.listen(0, "10.42.0.5:1883") }, issue.Ready, nil},
		"an unused port": {func(a application) {
			a.service().Spec.Ports = append(a.service().Spec.Ports, corev1.ServicePort{Port: 9001})
			a.listen(0, "0.0.0.0:9001")
		}, issue.Ready, nil},
		"a named port": {func(a application) {
			a.service().Spec.Ports[0].TargetPort = intstr.FromString("mqtt")
			a.pod(0).Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: "mqtt", ContainerPort: 8883}}
			a.listen(0, "0.0.0.0:8883")
		}, issue.Ready, nil},
		"a misspelled port": {func(a application) { a.service().Spec.Ports[0].TargetPort = intstr.FromString("mqt") }, issue.Failing, []string{down}},
		"UDP": {func(a application) {
			a.service().Spec.Ports[0].Protocol = corev1.ProtocolUDP
			a.setSockets(0, udp)
		}, issue.Ready, nil},
		"UDP instead of TCP": {func(a application) { a.setSockets(0, udp) }, issue.Failing, []string{down}},
		"SCTP":               {func(a application) { a.service().Spec.Ports[0].Protocol = corev1.ProtocolSCTP }, issue.Unchecked, nil},
		"a new pod":          {func(a application) { a.pod(1).Status.Conditions[0].LastTransitionTime = ago(time.Second) }, issue.Starting, nil},
		"after a reboot": {func(a application) {
			a.pod(1).Status.ContainerStatuses[0].State.Running = &corev1.ContainerStateRunning{StartedAt: ago(time.Second)}
		}, issue.Starting, nil},
		"a sandbox":      {func(a application) { a.setSockets(0, observe.PodSockets{}) }, issue.Unchecked, nil},
		"an older node":  {func(a application) { a.setSockets(0, observe.PodSockets{Unanswered: true}) }, issue.Unchecked, nil},
		"a RuntimeClass": {func(a application) { a.pod(0).Spec.RuntimeClassName = new("gvisor") }, issue.Unchecked, nil},
		"a router": {func(a application) {
			a.pod(0).Spec.Containers[0].SecurityContext = &corev1.SecurityContext{Capabilities: &corev1.Capabilities{Add: []corev1.Capability{"NET_ADMIN"}}}
		}, issue.Unchecked, nil},
		"silenced":    {func(a application) { a.service().Annotations = map[string]string{objects.AlertsAnnotation: "false"} }, issue.Failing, nil},
		"crashing":    {func(a application) { a.crash(0); a.crash(1) }, issue.Failing, []string{"workload-down Deployment/shop/broker warning"}},
		"first start": {func(a application) { a.start(0, time.Minute); a.start(1, time.Minute) }, issue.Starting, nil},
		"no address": {func(a application) {
			a.listen(0, "0.0.0.0:1883")
			a.service().Spec.Type = corev1.ServiceTypeLoadBalancer
		}, issue.Failing, []string{down}},
		"no address yet": {func(a application) {
			a.listen(0, "0.0.0.0:1883")
			a.service().Spec.Type = corev1.ServiceTypeLoadBalancer
			a.service().CreationTimestamp = ago(time.Second)
		}, issue.Starting, nil},
		"scaled to 0": {func(a application) {
			a.deployment().Spec.Replicas = new(int32(0))
			a.e.Cluster.Pods = a.e.Cluster.Pods[:1]
		}, "", nil},
		"nobody needs it": {func(a application) { a.service().Spec.Type = corev1.ServiceTypeClusterIP }, "", nil},
		"headless":        {func(a application) { a.makeHeadlessForSite() }, issue.Failing, []string{down}},
		"headless with another port": {func(a application) {
			a.makeHeadlessForSite()
			a.listen(0, "0.0.0.0:8883")
		}, issue.Ready, nil},
		"a site needs it": {func(a application) {
			a.service().Spec.Type = corev1.ServiceTypeClusterIP
			addApplication(a.e, "web", 1).pod(0).Spec.Containers[0].Env = []corev1.EnvVar{{Name: "MQTT_HOST", Value: "broker"}}
		}, issue.Failing, []string{down}},
	} {
		t.Run(name, func(t *testing.T) {
			e := healthy()
			a := addBroker(&e)
			c.change(a)
			a.removeSite()
			list := judge.Of(e).Verdicts
			var state issue.State
			for _, v := range list.Of(issue.Service) {
				state = v.State
			}
			if state != c.state || (list.Concerns() != "") != (state == issue.Failing) {
				t.Errorf("the Service is %q, want %q; the status says: %s", state, c.state, list.Conclusion())
			}
			checkSurveyed(t, surveyOf(e).Problems, c.alerts...)
		})
	}
}

func TestDoctorSaysWhyServiceIsClosed(t *testing.T) {
	t.Parallel()
	for want, addresses := range map[string][]string{
		"listens on port 1883, but only on localhost": {"127.0.0.1:1883", "0.0.0.0:80"},
		"listens only on 80, 443":                     {"0.0.0.0:80", "[::]:80", "[::]:443", "127.0.0.1:22"},
		"does not listen on any TCP port":             nil,
	} {
		fault{func(e *observe.Evidence) {
			a := addBroker(e)
			a.service().Spec.Type = corev1.ServiceTypeClusterIP
			a.listen(0, addresses...)
			a.removeSite()
		}, issue.Warning, []string{"Service shop/broker refuses connections", want}}.check(t, want)
	}
}

func TestDoctorNamesTheIPFamilyOfAListener(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		a := addBroker(e)
		a.service().Spec.IPFamilies = []corev1.IPFamily{corev1.IPv6Protocol}
		a.listen(0, "0.0.0.0:1883", "[::1]:1883")
		a.removeSite()
	}, issue.Warning, []string{"only with IPv4, but the Service uses IPv6", "all addresses (::)"}}.check(t, "IPv4")
}

func TestHeadlessServiceThatNoSiteNeedsIsNoFinding(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addBroker(&e)
	a.removeSite()
	a.service().Spec.Type = corev1.ServiceTypeClusterIP
	a.service().Spec.ClusterIP = corev1.ClusterIPNone
	if found := issue.Group(sites.CheckClosedServices(e)); len(found) > 0 {
		t.Errorf("got %+v", found)
	}
}

func TestPortsOfHostAreNotCalledThoseOfAPod(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		a := addBroker(e)
		a.pod(0).Spec.HostNetwork = true
		a.listen(0, "0.0.0.0:22")
		a.removeSite()
	}, issue.Warning, []string{"does not listen on that port"}}.check(t, "hostNetwork")
}

func TestServiceThatSelectsNothingFails(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addBroker(&e)
	a.listen(0, "0.0.0.0:1883")
	headless := a.service().DeepCopy()
	headless.Name = "broker-headless"
	headless.Spec.ClusterIP = corev1.ClusterIPNone
	e.Cluster.Services = append(e.Cluster.Services, *headless)
	a.service().Spec.Selector = map[string]string{"app": "brokr"}
	e.Cluster.Websites[0].Backends[0].Endpoints = nil
	checkSurveyed(t, surveyOf(e).Problems, "site-down Ingress/shop/broker warning")

	a.removeSite()
	checkSurveyed(t, surveyOf(e).Problems, "service-down Service/shop/broker warning")
	if report := printed(t, Diagnose(e)); !strings.Contains(report, "its selector app=brokr matches no pod") {
		t.Errorf("got:\n%s", report)
	}

	a.service().CreationTimestamp = ago(time.Second)
	checkSurveyed(t, surveyOf(e).Problems)
}

func TestLoadBalancerFailsIfPoliciesAdmitNobodyFromOutside(t *testing.T) {
	t.Parallel()
	type rule = networkingv1.NetworkPolicyIngressRule
	from := func(peer networkingv1.NetworkPolicyPeer) []rule {
		return []rule{{From: []networkingv1.NetworkPolicyPeer{peer}}}
	}
	to := func(port int32, protocol corev1.Protocol) []rule {
		return []rule{{Ports: []networkingv1.NetworkPolicyPort{{Port: new(intstr.FromInt32(port)), Protocol: &protocol}}}}
	}
	for name, c := range map[string]struct {
		rules  []rule
		change func(application)
		fails  bool
	}{
		"no rule":          {fails: true},
		"only pods":        {rules: from(networkingv1.NetworkPolicyPeer{NamespaceSelector: &metav1.LabelSelector{}}), fails: true},
		"another port":     {rules: to(80, corev1.ProtocolTCP), fails: true},
		"another protocol": {rules: to(1883, corev1.ProtocolUDP), fails: true},
		"the port":         {rules: to(1883, corev1.ProtocolTCP)},
		"some addresses":   {rules: from(networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: "192.0.2.0/24"}})},
		"a NodePort":       {change: func(a application) { a.service().Spec.Type = corev1.ServiceTypeNodePort }},
		"another class":    {change: func(a application) { a.service().Spec.LoadBalancerClass = new("tailscale") }},
		"hostNetwork":      {change: func(a application) { a.pod(0).Spec.HostNetwork = true }},
		"UDP": {rules: to(1883, corev1.ProtocolUDP), change: func(a application) {
			a.service().Spec.Ports[0].Protocol = corev1.ProtocolUDP
			a.setSockets(0, observe.PodSockets{})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := healthy()
			a := addBroker(&e)
			a.removeSite()
			a.listen(0, "0.0.0.0:1883")
			a.service().Spec.Type = corev1.ServiceTypeLoadBalancer
			a.service().Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
			e.Cluster.Policies = []networkingv1.NetworkPolicy{{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "closed"},
				Spec:       networkingv1.NetworkPolicySpec{Ingress: c.rules},
			}}
			if c.change != nil {
				c.change(a)
			}
			var alerts []string
			if c.fails {
				alerts = []string{"service-down Service/shop/broker warning"}
			}
			checkSurveyed(t, surveyOf(e).Problems, alerts...)
			if report := printed(t, Diagnose(e)); strings.Contains(report, "NetworkPolicy shop/closed does not admit") != c.fails {
				t.Errorf("got:\n%s", report)
			}
		})
	}
}

func TestAlertAboutServiceWaitsForAPodThatListens(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(application)
		waits  bool
	}{
		"a new pod":   {func(a application) { a.pod(1).Status.Conditions[0].LastTransitionTime = ago(time.Second) }, true},
		"pods start":  {func(a application) { a.start(0, time.Minute); a.start(1, time.Minute) }, true},
		"pods crash":  {func(a application) { a.crash(0); a.crash(1) }, true},
		"one listens": {func(a application) { a.listen(0, "0.0.0.0:1883") }, false},
		"silenced": {func(a application) {
			a.start(0, time.Minute)
			a.service().Annotations = map[string]string{objects.AlertsAnnotation: "false"}
		}, false},
	} {
		e := healthy()
		a := addBroker(&e)
		c.change(a)
		a.removeSite()
		if mayEnd := surveyOf(e).mayEnd(issue.ServiceDown, "Service/shop/broker"); mayEnd == c.waits {
			t.Errorf("%s: the alert may end: %t", name, mayEnd)
		}
	}
}

func TestClosedBackendOfSiteIsOneAlert(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addBroker(&e)
	for _, to := range a.endpoints() {
		e.Traffic.Refused[to] = true
	}
	checkSurveyed(t, surveyOf(e).Problems, "site-down Ingress/shop/broker error")
	if r := Diagnose(e); r.Summary() != "1 problem" || r.Concerns != "needs attention: 1 site failing" {
		t.Errorf("got:\n%s", printed(t, r))
	}
}

func TestAlertOfServiceOnSilentNodeDoesNotEnd(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addBroker(&e)
	a.listen(0, "0.0.0.0:1883")
	if !surveyOf(e).mayEnd(issue.ServiceDown, "Service/shop/broker") {
		t.Error("the alert of a Service that works cannot end")
	}
	a.setSockets(0, observe.PodSockets{Unanswered: true})
	if surveyOf(e).mayEnd(issue.ServiceDown, "Service/shop/broker") {
		t.Error("the alert can end although the node is silent")
	}
}
