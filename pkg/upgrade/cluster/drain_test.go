package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/apis"
)

func noEtcdProblem(context.Context) string { return "" }

func fakeClients(t *testing.T, upgrades []apis.Upgrade, objects ...runtime.Object) clients {
	t.Helper()
	var custom []runtime.Object
	for _, u := range upgrades {
		o, err := apis.Encode(apis.UpgradeKind, u)
		if err != nil {
			t.Fatal(err)
		}
		custom = append(custom, o)
	}
	return clients{
		Kube:    fake.NewSimpleClientset(objects...),
		Dynamic: dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{apis.Upgrades: apis.UpgradeKind + "List"}, custom...),
	}
}

func newNode(name string, cordoned bool) *corev1.Node {
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Unschedulable: cordoned}}
}

func getNode(t *testing.T, c clients, name string) *corev1.Node {
	t.Helper()
	n, err := c.Kube.CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestUpgradedNodeIsUncordoned(t *testing.T) {
	t.Parallel()
	u := apis.Upgrade{ObjectMeta: metav1.ObjectMeta{Name: "x", UID: "1"}, Status: apis.UpgradeStatus{Phase: apis.Running, Nodes: []apis.UpgradeNode{
		{Name: "a", State: apis.Done, Cordoned: true}, {Name: "deleted", State: apis.Done, Cordoned: true},
	}}}
	c := fakeClients(t, []apis.Upgrade{u}, newNode("a", true))
	if err := NewController(ControllerOptions{}).prepare(t.Context(), c, u, View{}, u.Status); err != nil {
		t.Fatal(err)
	}
	if getNode(t, c, "a").Spec.Unschedulable {
		t.Error("the node is still cordoned")
	}
	if all, _, err := list(t.Context(), c.Dynamic); err != nil || len(all) != 1 || all[0].Status.Node("a").Cordoned {
		t.Errorf("the status is %+v, %v", all, err)
	}
}

func TestOnlyCordonsOfUpgradesAreRemoved(t *testing.T) {
	t.Parallel()
	c := fakeClients(t, nil, newNode("free", false), newNode("of-user", true))
	for _, leader := range []string{"first", "next"} {
		for name, want := range map[string]bool{"free": true, "of-user": false} {
			if ours, err := cordon(t.Context(), c.Kube, name, "1"); err != nil || ours != want {
				t.Errorf("%s leader, %s: the cordon belongs to the upgrade: %t, %v", leader, name, ours, err)
			}
		}
	}
	cached := []*corev1.Node{getNode(t, c, "free"), getNode(t, c, "of-user")}
	if err := uncordonAbandoned(t.Context(), c.Kube, cached, "1"); err != nil || !getNode(t, c, "free").Spec.Unschedulable {
		t.Errorf("the node was uncordoned during its upgrade: %v", err)
	}
	if err := uncordonAbandoned(t.Context(), c.Kube, cached, ""); err != nil {
		t.Fatal(err)
	}
	if free := getNode(t, c, "free"); free.Spec.Unschedulable || len(free.Annotations) > 0 || !getNode(t, c, "of-user").Spec.Unschedulable {
		t.Errorf("after a cancellation: %+v and %+v", free, getNode(t, c, "of-user"))
	}
}

func TestDrainStep(t *testing.T) {
	t.Parallel()
	const budget = "The disruption budget db needs 1 healthy pods and has 1 currently"
	rejected := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	rejected.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: budget}}
	for name, c := range map[string]struct {
		pod    string
		change func(*View)
		want   string
	}{
		"no pods":              {"", nil, "Restarting: "},
		"upgrade":              {"", func(v *View) { v.Spec.Action = "" }, "Running: "},
		"evicted":              {"web", nil, "Draining: waiting for pod shop/web to stop"},
		"blocked":              {"db", nil, "Draining: waiting for pod shop/db: " + budget},
		"blocked for long":     {"db", func(v *View) { v.Now = now.Add(time.Hour) }, "Failed: drain node a1: timed out after 10m0s, waiting for pod shop/db: " + budget},
		"no controller":        {"bare", nil, "Failed: drain node a1: cannot delete Pods that declare no controller (delete them, or do without the drain): shop/bare"},
		"the only node":        {"db", func(v *View) { v.Nodes = v.Nodes[:1] }, "Restarting: "},
		"the others are down":  {"db", func(v *View) { v.Nodes[1].Ready = false }, "Draining: waiting for pod shop/db: " + budget},
		"etcd fails meanwhile": {"", func(v *View) { v.EtcdProblem = "no leader" }, "Draining: waiting for etcd: no leader"},
	} {
		objects := []runtime.Object{newNode("a1", false)}
		if c.pod != "" {
			pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: c.pod, Namespace: "shop"}, Spec: corev1.PodSpec{NodeName: "a1"}}
			if c.pod != "bare" {
				pod.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}
			}
			objects = append(objects, pod)
		}
		api := fakeClients(t, nil, objects...)
		api.Kube.(*fake.Clientset).PrependReactor("create", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			if c.pod == "db" {
				return true, nil, rejected
			}
			return true, nil, nil
		})
		v := View{Spec: apis.UpgradeSpec{Action: apis.Reboot, Drain: true}, Nodes: nodesOf("a1 v1", "s1* v1"), Now: now}
		if c.change != nil {
			c.change(&v)
		}
		e := statusOf("a1=Draining").Nodes[0]
		err := drainStep(t.Context(), api.Kube, apis.Upgrade{ObjectMeta: metav1.ObjectMeta{UID: "1"}, Spec: v.Spec}, v, &e)
		if got := e.State + ": " + e.Message; err != nil || !strings.HasPrefix(got, c.want) || !e.Cordoned || !getNode(t, api, "a1").Spec.Unschedulable {
			t.Errorf("%s: %+v, %v; want a cordoned node and %s", name, e, err, c.want)
		}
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
