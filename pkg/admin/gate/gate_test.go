package gate

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// An older release has no verdicts about Services, so the upgrade would get the blame for an old fault.
func TestGateIgnoresServiceThatRefusesConnections(t *testing.T) {
	t.Parallel()
	meta := metav1.ObjectMeta{Namespace: "shop", Name: "broker", UID: "broker", Labels: map[string]string{"app": "broker"}}
	e := observe.Evidence{Scope: observe.ForApplications, Server: true, Now: metav1.Now().Time, Sockets: map[types.UID]observe.PodSockets{"broker": {Seen: true}}}
	e.Cluster.Pods = []corev1.Pod{{
		ObjectMeta: meta,
		Spec:       corev1.PodSpec{NodeName: "main"},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}}
	e.Cluster.Services = []corev1.Service{{
		ObjectMeta: meta,
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, Selector: meta.Labels, Ports: []corev1.ServicePort{{Port: 1883}}},
	}}
	verdicts := judge.Of(e).Verdicts
	if verdicts.Tally(issue.Service).Failing != 1 {
		t.Fatalf("the Service does not fail: %+v", verdicts)
	}
	look, _ := lookAt(e, verdicts)
	if len(look.Applications) != 1 || look.Applications[0].ID != "Pod/shop/broker" || look.Applications[0].Fault != "" {
		t.Errorf("the gate sees %+v", look)
	}
}
