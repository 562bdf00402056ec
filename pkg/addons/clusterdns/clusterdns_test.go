package clusterdns

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/fieldowner"
)

func node(name string, change ...func(*corev1.Node)) *corev1.Node {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelOSStable: "linux"}}}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	for _, f := range change {
		f(n)
	}
	return n
}

func TestNodesResolve(t *testing.T) {
	t.Parallel()
	address := func(list ...string) func(*corev1.Node) {
		return func(n *corev1.Node) {
			for _, a := range list {
				n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: a})
			}
			n.Status.Addresses = append(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeHostName, Address: "kubernetes.io"})
		}
	}
	nodes := []*corev1.Node{node("two", address("192.0.2.2", "2001:db8::2")), node("one", address("192.0.2.1", "malformed")), node("new")}
	const hosts = "192.0.2.1 one\n192.0.2.2 two\n2001:db8::2 two\n"
	both := map[string]string{"NodeHosts": hosts, "nodes.override": hostsDirective}
	for name, c := range map[string]struct{ custom, want map[string]string }{
		"no additions":                {nil, both},
		"other additions":             {map[string]string{"a.override": "log\n# hosts\n", "b.server": "hosts.test {\n  hosts /x\n}"}, both},
		"hosts of the operator's own": {map[string]string{"a.override": "log\n  hosts {\n 192.0.2.9 printer\n fallthrough\n}"}, map[string]string{"NodeHosts": hosts}},
	} {
		if diff := cmp.Diff(c.want, namesData(nodes, c.custom)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestOnlyTheReplicaOfTheManifestIsDoubled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		replicas int32
		manager  string
		want     bool
	}{
		"of the manifest":                {1, fieldowner.Manifests, true},
		"scaled by kelp before":          {2, fieldManager, false},
		"scaled to 1 by an operator":     {1, "kubectl", false},
		"scaled to 0, which leaves none": {0, "", false},
		"changed to 1 by no manager":     {1, "", false},
	} {
		d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: ptr.To(c.replicas)}}
		if c.manager != "" {
			fields := &metav1.FieldsV1{}
			fields.SetRawString(`{"f:spec":{"f:replicas":{}}}`)
			d.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: c.manager, FieldsV1: fields}}
		}
		if got := needsReplica(d); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestUsableNodes(t *testing.T) {
	t.Parallel()
	taint := func(key string, effect corev1.TaintEffect) func(*corev1.Node) {
		return func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Effect: effect}) }
	}
	nodes := []*corev1.Node{
		node("plain"),
		node("server", taint("control-plane", corev1.TaintEffectNoSchedule)),
		node("avoided", taint("busy", corev1.TaintEffectPreferNoSchedule)),
		node("dedicated", taint("gpu", corev1.TaintEffectNoSchedule)),
		node("cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true }),
		node("down", func(n *corev1.Node) { n.Status.Conditions[0].Status = corev1.ConditionUnknown }),
		node("windows", func(n *corev1.Node) { n.Labels[corev1.LabelOSStable] = "windows" }),
	}
	spec := corev1.PodSpec{
		NodeSelector: map[string]string{corev1.LabelOSStable: "linux"},
		Tolerations:  []corev1.Toleration{{Key: "control-plane", Operator: corev1.TolerationOpExists}},
	}
	if diff := cmp.Diff([]string{"plain", "server", "avoided"}, usableNodes(t.Context(), nodes, spec)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
