package shutdown

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestOnlyTheEndOfPodsThatDoNotRestartIsReported(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		owner                    string
		policy                   corev1.RestartPolicy
		alone, deleted, reported bool
	}{
		{owner: "ReplicaSet"},
		{owner: "ReplicaSet", deleted: true, reported: true},
		{owner: "Job", policy: corev1.RestartPolicyOnFailure},
		{owner: "Job", policy: corev1.RestartPolicyNever, alone: true, reported: true},
		{owner: "StatefulSet", reported: true},
		{owner: "StatefulSet", alone: true},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: c.policy}}
		pod.UID, pod.OwnerReferences = "1", []metav1.OwnerReference{{Kind: c.owner, Controller: new(true)}}
		if c.deleted {
			pod.DeletionTimestamp = new(metav1.Now())
		}
		p := planFor([]*corev1.Pod{pod}, c.alone)
		if p.admits([]byte(`{"metadata":{"uid":"1"},"status":{"phase":"Failed"}}`)) != c.reported {
			t.Errorf("%+v: wrong decision about its end", c)
		}
		if p.admits([]byte(`{"metadata":{"uid":"1"},"status":{"conditions":[{"type":"Ready","status":"True"}]}}`)) {
			t.Errorf("%+v: can become ready again", c)
		}
	}
}

func TestDefaultPeriodsFitTheLimitOfLogind(t *testing.T) {
	t.Parallel()
	for limit, want := range map[time.Duration][2]time.Duration{600: {105, 15}, 130: {105, 15}, 30: {24, 6}, 5: {4, 1}, 0: {}} {
		if all, critical := defaultsWithin(limit * time.Second); all != want[0]*time.Second || critical != want[1]*time.Second {
			t.Errorf("limit of %d s: got %s and %s", limit, all, critical)
		}
	}
}

func TestPodsStopAfterTheNodeHasLeftItsServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		meta := metav1.ObjectMeta{Namespace: "shop", Name: "web", Labels: map[string]string{discoveryv1.LabelManagedBy: "endpointslice-controller.k8s.io"}}
		pod := &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: "a"}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		slice := &discoveryv1.EndpointSlice{ObjectMeta: meta, Endpoints: []discoveryv1.Endpoint{{NodeName: new("a")}, {NodeName: new("b")}}}
		ctx, api := t.Context(), fake.NewClientset(pod, slice, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}})
		ready := func() bool {
			now, err := api.CoreV1().Pods("shop").Get(ctx, "web", metav1.GetOptions{})
			return err == nil && podutil.IsPodReady(now)
		}
		handedOver, done := make(chan bool, 2), make(chan bool, 1)
		c := &Coordinator{client: api, opts: Options{Node: "a", HandOver: func(context.Context) { handedOver <- ready() }}}
		if c.begin(ctx); !ready() || len(handedOver) > 0 {
			t.Fatal("the only node left its Services")
		}
		if err := api.Tracker().Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "b"}}); err != nil {
			t.Fatal(err)
		}
		go func() { c.begin(ctx); done <- true }()
		if !<-handedOver {
			t.Error("the pod was not ready while the node had its addresses")
		}
		if poll.Pause(ctx, 2*settleTime); ready() || len(done) > 0 {
			t.Error("the pod is still ready, or stops while it is an endpoint")
		}
		slice.Endpoints[0].Conditions.Serving = new(false)
		if _, err := api.DiscoveryV1().EndpointSlices("shop").Update(ctx, slice, metav1.UpdateOptions{}); err != nil {
			t.Error(err)
		}
		if poll.Pause(ctx, 2*settleTime); len(done) == 0 {
			t.Error("the shutdown waits although the node has no endpoints")
		}
	})
}
