package doctor

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func replicaOn(node, kind, name string) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name + "-0", OwnerReferences: []metav1.OwnerReference{
			{APIVersion: "apps/v1", Kind: kind, Name: name, UID: "owner", Controller: new(true)},
		}},
		Spec: corev1.PodSpec{NodeName: node, Tolerations: []corev1.Toleration{
			{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, TolerationSeconds: new(int64(300))},
		}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
}

// diagnoseWorker returns the report for a server and the agent worker, which has one replica.
func diagnoseWorker(t *testing.T, changes ...func(*observe.Evidence)) (Report, string) {
	e := healthy()
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("worker"))
	e.Cluster.Deployments[0].UID = "coredns"
	e.Cluster.ReplicaSets = []appsv1.ReplicaSet{{ObjectMeta: metav1.ObjectMeta{UID: "owner"}}}
	e.Cluster.Pods = []corev1.Pod{replicaOn("worker", "ReplicaSet", "web")}
	for _, change := range changes {
		change(&e)
	}
	e.Failover.Pods = observe.PlacePods(e.Cluster)
	r := Diagnose(e)
	var text strings.Builder
	for _, f := range r.Findings {
		if f.Level == issue.Good { // only JSON has their texts
			fmt.Fprintln(&text, f.Text)
		}
	}
	if err := r.Print(&text); err != nil {
		t.Fatal(err)
	}
	return r, text.String()
}

func TestDoctorPredictsEffectsOfLoss(t *testing.T) {
	t.Parallel()
	type changes = []func(*observe.Evidence)
	pod := func(change func(*corev1.Pod)) func(*observe.Evidence) {
		return func(e *observe.Evidence) { change(&e.Cluster.Pods[0]) }
	}
	stateful := pod(func(p *corev1.Pod) { p.OwnerReferences[0].Kind = "StatefulSet" })
	volume := func(err error) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			r := planning.Rescue{Err: err}
			r.Copy.Kind = copies.Backup
			r.Claim, r.Copy.Time = &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"}}, noon.Add(-5*time.Hour)
			e.Failover.Volumes = map[string][]planning.Rescue{"worker": {r}}
			e.Cluster.Pods[0].Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
		}
	}
	servers := func(names ...string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Datastore.Members = []voters.Member{{Name: "main"}}
			for _, name := range names {
				e.Servers = append(e.Servers, observe.Connection{Node: name})
				e.Datastore.Members = append(e.Datastore.Members, voters.Member{Name: name})
			}
		}
	}
	dead := func(e *observe.Evidence) {
		e.Failover.Silent = map[string]bool{"worker": true}
		e.Failover.Dead = map[string]bool{"worker": true}
	}
	unreachable := func(e *observe.Evidence) {
		n := &e.Cluster.Nodes[1]
		n.Status.Conditions[0].Status, n.Spec.Taints = corev1.ConditionUnknown, []corev1.Taint{observe.UnreachableTaint}
		n.Spec.Taints[0].TimeAdded = new(ago(time.Minute))
	}
	declared := func(e *observe.Evidence) { e.Cluster.Nodes[1].Spec.Taints = []corev1.Taint{machines.LostTaint} }
	for want, list := range map[string]changes{
		"if main fails|the only server|if worker fails|about 30s: ReplicaSet shop/web": nil,

		"about 6m: ReplicaSet": {func(e *observe.Evidence) { e.Config.Failover.Disable = true }},
		"machines alone: worker": {func(e *observe.Evidence) {
			e.Cluster.Pods = append(e.Cluster.Pods, replicaOn("main", "ReplicaSet", "web"))
		}},
		"kelp node lost: StatefulSet shop/web": {stateful},
		"kelp node lost: ReplicaSet":           {pod(func(p *corev1.Pod) { p.Spec.Tolerations[0].TolerationSeconds = nil })},
		"create the pod again: pod shop/web-0": {pod(func(p *corev1.Pod) { p.OwnerReferences = nil })},
		"another node fits":                    {pod(func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"gpu": "yes"} })},
		"if worker fails|the cluster DNS":      {pod(func(p *corev1.Pod) { p.Namespace, p.Labels = "kube-system", map[string]string{"k8s-app": "kube-dns"} })},
		"if worker fails|the gateway":          {pod(func(p *corev1.Pod) { p.Namespace, p.OwnerReferences[0].Kind = "kelp-gateway", "DaemonSet" })},
		"node lost|shop/data (backup 5h old)":  {volume(nil)},
		"no known backup outside|shop/data":    {volume(errors.New("none"))},
		"loses quorum|until worker returns":    {servers("worker")},
		"alone: main, third|about 30s":         {servers("worker", "third")}, // the third has no kubelet
		"if main fails|loses quorum":           {servers("worker", "third"), dead},

		"worker responds to no server|shop/web has no ready pod|move within about 30s: shop/web-0": {dead},

		"move in about 4m: shop/web-0":           {unreachable},
		"already have a replacement":             {dead, pod(func(p *corev1.Pod) { p.DeletionTimestamp = new(ago(0)) })},
		"wait until|web-0|kelp node lost worker": {dead, stateful},
		"Pending: its volume is on node worker":  {unreachable, volume(nil), pod(func(p *corev1.Pod) { p.Spec.NodeName = "" })},
		"its machine is up":                      {unreachable, func(e *observe.Evidence) { e.Connections = []observe.Connection{{Node: "worker", Err: "refused"}} }},
		"declared lost|kelp node evict worker":   {unreachable, declared},
		"has returned, but is still out":         {declared},
	} {
		if _, text := diagnoseWorker(t, list...); !inOrder(text, strings.Split(want, "|")) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}

func TestRisksOfLargeClusterAreShortAndNoWarnings(t *testing.T) {
	t.Parallel()
	r, text := diagnoseWorker(t, func(e *observe.Evidence) {
		for i := range 1000 {
			name := fmt.Sprint("n", i)
			e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode(name))
			e.Cluster.Pods = append(e.Cluster.Pods, replicaOn(name, "StatefulSet", name), replicaOn("main", "Job", name))
		}
	})
	if len(text) > 3000 || !strings.Contains(text, "997 more machines") || r.Summary() != "no problems found" {
		t.Error(text)
	}
}
