package alerts

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestNewPodEndsAnAlertOnlyIfNoRequestFails(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age  time.Duration
		seen routing.Outcomes
		ends bool
	}{
		"not yet visited": {time.Minute, routing.Outcomes{}, false},
		"it fails, too":   {time.Hour, routing.Outcomes{Requests: 1, Failed: 1}, false},
		"only files work": {time.Hour, routing.Outcomes{Requests: 9, Failed: 1, HomeFails: true}, false},
		"nothing fails":   {time.Hour, routing.Outcomes{}, true},
	} {
		e := observe.Evidence{Now: time.Now()}
		ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(e.Now.Add(-c.age))}
		e.Cluster.Pods = []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web-1"}, Status: corev1.PodStatus{Conditions: []corev1.PodCondition{ready}}}}
		backend := objects.Backend{Namespace: "shop", Endpoints: []objects.Endpoint{{Pod: "web-1"}}}
		e.Cluster.Websites = []objects.Website{{Report: routing.Report{Kind: "Ingress", Namespace: "shop", Name: "web"}, Backends: []objects.Backend{backend}}}
		e.Traffic.Outcomes = routing.RecentOutcomes{"Ingress/shop/web": c.seen}
		newPod, awaitsVisit := unvisited(e)["Ingress/shop/web"]
		if !awaitsVisit || newPod.IsZero() == c.ends {
			t.Errorf("%s: got unvisited %t, with a pod from %s", name, awaitsVisit, newPod)
		}
	}
}
