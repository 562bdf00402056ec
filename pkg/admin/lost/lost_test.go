package lost

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
)

func TestAnySignOfLifeIsAnObjection(t *testing.T) {
	t.Parallel()
	for s, wantFinal := range map[signs]bool{
		{kernel: netip.IPv6Loopback()}:   true,
		{kubelet: true, heartbeat: true}: true,
		{reached: true}:                  true,
		{reached: true, heartbeat: true}: false,
		{heartbeat: true}:                false,
	} {
		if text, final := s.objection(); text == "" || final != wantFinal {
			t.Errorf("%+v: got %q, final %t", s, text, final)
		}
	}
	if text, _ := (signs{}).objection(); text != "" {
		t.Errorf("a silent machine is refused: %s", text)
	}
}

func nodeWith(ready corev1.ConditionStatus, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "worker"}, Spec: corev1.NodeSpec{Taints: taints},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}},
	}
}

func podWith(uid string, tolerations ...corev1.Toleration) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: uid, UID: types.UID(uid)}, Spec: corev1.PodSpec{NodeName: "worker", Tolerations: tolerations}}
}

var everything = corev1.Toleration{Operator: corev1.TolerationOpExists}

func TestDeclareIsSafeToRepeat(t *testing.T) {
	t.Parallel()
	client := fake.NewSimpleClientset(nodeWith(corev1.ConditionUnknown, corev1.Taint{Key: "own"}), podWith("db-0"), podWith("cni-1", everything))
	for _, want := range []int{1, 0} {
		deleted, err := Node{Machine: registry.Machine{Name: "worker"}, client: client}.Declare(t.Context())
		if err != nil || len(deleted) != want {
			t.Fatalf("deleted %d pods, want %d: %v", len(deleted), want, err)
		}
	}
	if n, err := client.CoreV1().Nodes().Get(t.Context(), "worker", metav1.GetOptions{}); err != nil || !machines.IsLost(n) || len(n.Spec.Taints) != 2 {
		t.Errorf("the node is %v: %v", n, err)
	}
}

func TestNodeThatHasJustReturnedIsNotDeclaredLost(t *testing.T) {
	t.Parallel()
	client := fake.NewSimpleClientset(nodeWith(corev1.ConditionFalse), podWith("db-0"))
	_, err := Node{Machine: registry.Machine{Name: "worker"}, client: client}.Declare(t.Context())
	if err == nil || len(client.Actions()) != 1 {
		t.Errorf("got %v after %v", err, client.Actions())
	}
}

func TestOnlyOwnTaintEndsWithHeartbeat(t *testing.T) {
	t.Parallel()
	foreign := machines.LostTaint
	foreign.Value = "nodeshutdown"
	for n, want := range map[*corev1.Node]bool{
		nodeWith(corev1.ConditionFalse, machines.LostTaint):   true,
		nodeWith(corev1.ConditionUnknown, machines.LostTaint): false,
		nodeWith(corev1.ConditionTrue, foreign):               false,
	} {
		if HasReturned(n) != want {
			t.Errorf("%v, %v: want %t", n.Spec.Taints, n.Status.Conditions, want)
		}
	}
}

func TestOldPodsAreThoseThatMayNotStay(t *testing.T) {
	t.Parallel()
	assigned := []corev1.Pod{*podWith("cni-1", everything), *podWith("evicted-1")}
	got := oldPods(append(assigned, *podWith("deleted-1"), *podWith("57a71c")), assigned)
	if !slices.Equal(got, []string{"shop/evicted-1", "shop/deleted-1"}) {
		t.Errorf("got %q", got)
	}
}
