package shutdown

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

func TestOneReplicaOfEachWorkloadStartsFirst(t *testing.T) {
	t.Parallel()
	start := time.Unix(100, 0)
	var pods []*corev1.Pod
	add := func(namespace string, uid, owner types.UID) *corev1.Pod {
		pods = append(pods, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, UID: uid, OwnerReferences: []metav1.OwnerReference{{UID: owner, Controller: new(true)}}},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: string(owner)}}},
		})
		return pods[len(pods)-1]
	}
	add("kube-system", "dns", "coredns")
	add("shop", "ended", "web").Status.Phase = corev1.PodFailed
	add("shop", "web1", "web")
	add("shop", "web2", "web")
	add("shop", "new", "web").CreationTimestamp.Time = start.Add(time.Second)
	add("shop", "db1", "db").Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}}}

	var waited string
	order := startOrder{
		plan:        func() bootPlan { return bootPlanFor(pods, start) },
		awaitImages: func() { waited += "images " }, awaitServices: func() { waited += "services " }, awaitFirst: func() { waited += "first " },
	}
	for dir, want := range map[string]string{
		"":                      "",
		"kube-system_a_dns":     "images ",
		"kube-system_a_dns/app": "",
		"shop_a_web1":           "images ",
		"shop_a_web1/app":       "services ",
		"shop_a_web2":           "images services first ",
		"shop_a_new":            "images services ",
		"shop_a_db1":            "images services ",
		"shop_a_db1/app":        "",
	} {
		waited = ""
		if order.wait("/var/log/pods/" + dir); waited != want {
			t.Errorf("%q waits for %q, want %q", dir, waited, want)
		}
	}
}
