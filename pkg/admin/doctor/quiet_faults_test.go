package doctor

import (
	"net/netip"
	"testing"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func decoded[T any](t *testing.T, text string) (o T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

// addService adds a Service without a site.
func addService(e *observe.Evidence) *corev1.Service {
	addSite(e)
	s := &e.Cluster.Services[0]
	e.Cluster.Websites, s.Spec.Ports[0].Protocol, s.Spec.Ports[0].Port = nil, corev1.ProtocolTCP, 80
	return s
}

func TestStallsAreReportedAfterADelay(t *testing.T) {
	t.Parallel()
	for want, stall := range map[string]func(*objects.Cluster, metav1.Time){
		"missing request": func(c *objects.Cluster, since metav1.Time) {
			c.Autoscalers = decoded[[]autoscalingv2.HorizontalPodAutoscaler](t, `[{status: {conditions: [{type: ScalingActive, status: "False", message: missing request}]}},
 {status: {conditions: [{type: ScalingActive, status: "False", reason: ScalingDisabled}, {type: ScalingLimited, status: "False"}]}}]`)
			c.Autoscalers[0].Status.Conditions[0].LastTransitionTime = since
		},
		"a.test/cleanup": func(c *objects.Cluster, since metav1.Time) {
			c.Namespaces = decoded[[]corev1.Namespace](t, `[{status: {conditions: [{type: NamespaceFinalizersRemaining, status: "True", message: a.test/cleanup}]}}]`)
			c.Namespaces[0].DeletionTimestamp = &since
		},
		"pod shop/web uses it": func(c *objects.Cluster, since metav1.Time) {
			c.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data", DeletionTimestamp: &since}}}
			c.Pods[0].Spec.Volumes = decoded[[]corev1.Volume](t, "[{persistentVolumeClaim: {claimName: data}}]")
		},
		"logs web -c wait": func(c *objects.Cluster, since metav1.Time) {
			c.Pods[0].Status = decoded[corev1.PodStatus](t, "{phase: Pending, initContainerStatuses: [{name: wait, state: {running: {}}}]}")
			c.Pods[0].Status.InitContainerStatuses[0].State.Running.StartedAt = since
		},
	} {
		fault{func(e *observe.Evidence) { addService(e); stall(&e.Cluster, metav1.NewTime(e.Now.Add(-time.Hour))) }, issue.Warning, []string{want}}.check(t, want)
		e := healthy()
		addService(&e)
		stall(&e.Cluster, metav1.NewTime(e.Now))
		if r := Diagnose(e); r.Count(issue.Warning)+r.Count(issue.Problem) > 0 {
			t.Errorf("%s is reported at once: %+v", want, r.Findings)
		}
	}
}

func TestServiceHidesListenersOnItsAddress(t *testing.T) {
	t.Parallel()
	e := healthy()
	addService(&e).Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}, {IP: "192.0.2.2"}}
	e.Cluster.Nodes = decoded[[]corev1.Node](t, "[{metadata: {name: main}, status: {addresses: [{address: 192.0.2.1}]}}, {metadata: {name: other}}]")
	hidden := func(node, address string) bool {
		return observe.HiddenBy(e.Cluster, node, preflight.Listener{Address: netip.MustParseAddrPort(address)}) != nil
	}
	for address, want := range map[string]bool{"[::]:80": true, "192.0.2.1:80": true, "127.0.0.1:80": false, "0.0.0.0:81": false} {
		if hidden("main", address) != want || hidden("other", address) {
			t.Errorf("%s: want %t on main, and false on the other node", address, want)
		}
	}
	if e.Cluster.Pods[0].Spec.HostNetwork = true; hidden("main", "[::]:80") {
		t.Error("the Service hides its own pod")
	}
}

func TestUnwritableDiskOfVolumes(t *testing.T) {
	t.Parallel()
	for want, disk := range map[string]volumedir.Inventory{"read-only": {ReadOnly: true}, "is full": {Full: true}, "no space": {Full: true, NoSpace: true}, "no inodes": {Full: true, NoInodes: true}} {
		disk.Volumes = []volumedir.Volume{{State: volumedir.Present}}
		fault{func(e *observe.Evidence) { e.Storage = []observe.Storage{{Node: "far", Inventory: disk}} }, issue.Problem, []string{"cannot write", want, "on far: "}}.check(t, want)
	}
}

func TestMachineWithAFaultIsNotGood(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"main", "far"} {
		e := healthy()
		e.Storage = []observe.Storage{{Node: node, Inventory: volumedir.Inventory{ReadOnly: true, Volumes: []volumedir.Volume{{}}}}}
		if left := withoutContradicted(e, []issue.Issue{issue.NewGood(issue.SubjectMachine, "passed")}); (len(left) == 0) != (node == "main") {
			t.Errorf("with a read-only disk on %s: %+v", node, left)
		}
	}
}
