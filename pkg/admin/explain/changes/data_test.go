package changes

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func TestWhatKelpDoesToAVolumeIsAChange(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	meta := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: metav1.NewTime(now.Add(-time.Hour))}
	}
	pod := corev1.Pod{ObjectMeta: meta("db")}
	pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(now.Add(-4 * time.Minute))}}
	e := observe.Evidence{Now: now}
	e.Cluster.Pods = []corev1.Pod{pod}
	e.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: meta("data")}}
	e.Cluster.History.Namespaces = []string{"shop"}
	for want, d := range map[string]volumes.DataChange{
		"the import of the volume of claim shop/data at 11:55, which replaced its data: kelp volume undelete shop/data": {Action: "import", Replaced: true},
		"the move of the volume of claim shop/data at 11:55: kelp volume move shop/data old":                            {Action: "move", From: "old"},
	} {
		d.Claim = "shop/data"
		d.Began = now.Add(-5 * time.Minute)
		d.Time = now.Add(-time.Minute) // the pod has stopped before that
		e.Volumes.Changes = []volumes.DataChange{d}
		f := AddToFindings(e, []issue.Issue{{Level: issue.Problem, About: named("Pod shop/db")}})[0]
		since, command, _ := strings.Cut(want, ": ")
		if f.Since != since || len(f.Next) != 1 || !strings.HasSuffix(f.Next[0], command) {
			t.Errorf("got %q and %q, want %q", f.Since, f.Next, want)
		}
		repair := volumes.DataChange{Claim: d.Claim, Action: "restore", Replaced: true, WasFailing: true, Began: d.Began.Add(30 * time.Second), Time: d.Time}
		e.Volumes.Changes = append(e.Volumes.Changes, repair)
		f = AddToFindings(e, []issue.Issue{{Level: issue.Problem, About: named("Pod shop/db")}})[0]
		if f.Since != since || len(f.Next) != 1 || !strings.HasSuffix(f.Next[0], "kelp volume list shop/data") {
			t.Errorf("after an attempt at a repair: got %q and %q", f.Since, f.Next)
		}
	}
}
