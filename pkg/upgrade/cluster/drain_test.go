package cluster

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
)

// The cache of Nodes can be outdated, so the Controller does not trust it here: it has none in this
// test.
func TestUpgradedNodeIsUncordoned(t *testing.T) {
	t.Parallel()
	u := Upgrade{ObjectMeta: metav1.ObjectMeta{Name: "x", UID: "1"}, Status: Status{Phase: Running, Nodes: []NodeStatus{
		{Name: "a", State: Done, Cordoned: true}, {Name: "deleted", State: Done, Cordoned: true},
	}}}
	o, err := u.object()
	if err != nil {
		t.Fatal(err)
	}
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: corev1.NodeSpec{Unschedulable: true}}
	c := clients{
		kube:    fake.NewClientset(node),
		dynamic: dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{Resource: kind + "List"}, o),
	}
	if err := NewController(ControllerOptions{}).prepare(t.Context(), c, u, u.Status); err != nil {
		t.Fatal(err)
	}
	if node, err = c.kube.CoreV1().Nodes().Get(t.Context(), "a", metav1.GetOptions{}); err != nil || node.Spec.Unschedulable {
		t.Errorf("the node is still cordoned: %v", err)
	}
	if all, _, err := list(t.Context(), c.dynamic); err != nil || len(all) != 1 || all[0].Status.node("a").Cordoned {
		t.Errorf("the status is %+v, %v", all, err)
	}
}

// An upgrade fails after some minutes, so a node must not wait as long for a notification.
func TestNodesReadActiveUpgradesWithoutNotification(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[int]time.Duration{0: 30 * time.Second, 100: 30 * time.Second, 5000: 250 * time.Second, 1e6: idleInterval} {
		if got := checkInterval(nodes); got != want {
			t.Errorf("%d nodes: every %s, want %s", nodes, got, want)
		}
	}
}
