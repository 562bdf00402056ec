package status

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestWorkloadIsBackWhenItsPodsAreReady(t *testing.T) {
	t.Parallel()
	meta := func(name, owner string) metav1.ObjectMeta {
		m := metav1.ObjectMeta{Namespace: "a", Name: name, UID: types.UID(name)}
		if owner != "" {
			m.OwnerReferences = []metav1.OwnerReference{{UID: types.UID(owner), Controller: new(true)}}
		}
		return m
	}
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	w := workloads{
		deployments: []appsv1.Deployment{{ObjectMeta: meta("web", "")}, {ObjectMeta: meta("off", ""), Spec: appsv1.DeploymentSpec{Replicas: new(int32)}}},
		replicaSets: []appsv1.ReplicaSet{{ObjectMeta: meta("web-1", "web")}},
		// Its status is that of the original.
		statefulSets: []appsv1.StatefulSet{{ObjectMeta: meta("db", ""), Spec: appsv1.StatefulSetSpec{Replicas: new(int32(2))}, Status: appsv1.StatefulSetStatus{ReadyReplicas: 2}}},
		daemonSets:   []appsv1.DaemonSet{{ObjectMeta: meta("logs", "")}},
		pods: []corev1.Pod{
			{ObjectMeta: meta("web-1-x", "web-1"), Status: ready}, {ObjectMeta: meta("db-0", "db"), Status: ready}, {ObjectMeta: meta("db-1", "db")},
			{ObjectMeta: meta("single", ""), Status: corev1.PodStatus{Phase: corev1.PodFailed}},
			{ObjectMeta: meta("done", "job"), Status: corev1.PodStatus{Phase: corev1.PodSucceeded}},
		},
	}
	const want = "[{StatefulSet a/db false 1 of 2 pods are ready: pending and not ready} " +
		"{DaemonSet a/logs false 0 of 1 pods are ready: its controller has not created the others} " +
		"{Pod a/single false failed and not ready} {Deployment a/web true }]"
	if got := fmt.Sprint(w.recovered()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestVolumeIsBackWhenItsDataIsOnThisMachine(t *testing.T) {
	t.Parallel()
	present, missing := volumedir.Volume{State: volumedir.Present}, volumedir.Volume{State: volumedir.Missing}
	saved := volumelist.Status{Node: "spare", Last: &volumes.Backup{}}
	for want, f := range map[string]volumeFacts{
		"":                    {status: saved, onDisk: present},
		"not on this machine": {status: saved, onDisk: missing},
		"has not started":     {status: saved, onDisk: present, undecided: true},
		"no backup":           {status: volumelist.Status{Node: "agent"}, onDisk: present},
		"waiting":             {status: volumelist.Status{Node: "spare", Operation: "restore: waiting"}, onDisk: present},
		"failed":              {status: volumelist.Status{Node: "spare", Failed: "the restore failed"}, onDisk: present},
	} {
		f.node = "spare"
		if got := f.problem(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
