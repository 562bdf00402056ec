package leader

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

func TestRefusalOfSeveralClaimsHoldsWhilePodRestarts(t *testing.T) {
	w := newWorld(t)
	w.mountBtrfs()
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "data")
	w.provision("wal", "agent", "wal")
	w.annotate("shop/data", standby.Manual)
	expectRefusal := func(user string) {
		t.Helper()
		w.maintainPairs(fencing.Epoch{}, "shop/data") // with a new leader
		if s := w.standbyStatus(); s.Node != "" || !strings.Contains(s.Problem, user+" has several claims") {
			t.Fatalf("the standby is %+v", s)
		}
	}
	pod := runningPod("db", "agent", nil, "data", "wal")
	pod.DeletionTimestamp = new(metav1.Now())
	must(t, w.api.Tracker().Add(pod))
	expectRefusal("pod db")
	must(t, w.api.CoreV1().Pods("shop").Delete(t.Context(), "db", metav1.DeleteOptions{}))
	expectRefusal("pod db")

	dump := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "dump"}}
	dump.Spec.Template = corev1.PodTemplateSpec{Spec: pod.Spec}
	must(t, w.api.Tracker().Add(dump), w.api.Tracker().Add(runningPod("db", "agent", nil, "data")))
	expectRefusal("Deployment dump")
	must(t, w.api.AppsV1().Deployments("shop").Delete(t.Context(), "dump", metav1.DeleteOptions{}))
	w.copyToStandby()
}
