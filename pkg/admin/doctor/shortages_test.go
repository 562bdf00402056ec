package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/pids"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// neighbours are a good and a bad application on one node, which is the last one.
type neighbours struct {
	e         *observe.Evidence
	node      string
	good, bad application
}

func newNeighbours(node string) neighbours {
	e := healthy()
	if node != "main" {
		e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode(node))
		e.Machines.List = []observe.Machine{{Name: node}}
	}
	n := neighbours{e: &e, node: node, good: addApplication(&e, "good", 1), bad: addApplication(&e, "bad", 1)}
	n.good.pod(0).Spec.NodeName = node
	n.bad.pod(0).Spec.NodeName = node
	e.Cluster.Nodes[len(e.Cluster.Nodes)-1].Status.Capacity = corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse("3Gi")}
	return n
}

func (n neighbours) event(pod, reason, message string, age time.Duration) {
	v := corev1.Event{Reason: reason, Message: message, LastTimestamp: ago(age), Source: corev1.EventSource{Host: n.node}}
	v.Namespace = "shop"
	v.InvolvedObject = corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: pod}
	if reason == "Evicted" {
		v.InvolvedObject.UID = types.UID(fmt.Sprint(pod, age))
	}
	n.e.Cluster.Events = append(n.e.Cluster.Events, v)
}

func (n neighbours) evict(pod, lacking, use string, age time.Duration) {
	const format = "The node was low on resource: %s. Container c was using %s, request is 0, has larger consumption of %[1]s. "
	n.event(pod, "Evicted", fmt.Sprintf(format, lacking, use), age)
}

// press gives the node a pressure, which keeps the new pod of the good application from it.
func (n neighbours) press(condition corev1.NodeConditionType) {
	node := &n.e.Cluster.Nodes[len(n.e.Cluster.Nodes)-1]
	node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: condition, Status: corev1.ConditionTrue})
	p := n.good.pod(0)
	p.Spec.NodeName = ""
	const message = "0/1 nodes are available: 1 node(s) had untolerated taint(s)."
	p.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Message: message}}}
	n.good.deployment().Status.AvailableReplicas = 0
	n.good.endpoints()[0].Ready = false
}

func (n neighbours) report(component string, p health.Problem) {
	p = p.Complete(component, noon)
	if n.node != "main" {
		n.e.Machines.List[0].Report.Problems = append(n.e.Machines.List[0].Report.Problems, p)
		return
	}
	n.e.Status.Components = append(n.e.Status.Components, supervisor.Status{Name: component, State: supervisor.Ready})
	n.e.Status.Problems = append(n.e.Status.Problems, p)
}

// check wants one finding that needs attention, as the first one. Each of the effects is a part of one of its effects.
func (n neighbours) check(t *testing.T, first string, effects ...string) {
	t.Helper()
	r := Diagnose(*n.e)
	f := r.Findings[0]
	others := slices.ContainsFunc(r.Findings[1:], func(f issue.Issue) bool { return f.Level == issue.Problem })
	if f.Level != issue.Problem || !strings.Contains(f.Line(), first) || others {
		t.Fatalf("on %s, want only the problem %q, got %+v", n.node, first, r.Findings)
	}
	var all string
	for _, effect := range f.Effects {
		all += fmt.Sprintln(effect.Code, effect.Line(), effect.Next)
	}
	for _, want := range effects {
		if !strings.Contains(all, want) {
			t.Errorf("on %s, no effect contains %q:\n%s", n.node, want, all)
		}
	}
	if strings.Contains(all, "use less") {
		t.Errorf("a victim is told to use less:\n%s", all)
	}
}

func TestCulpritOfFullDiskIsFirst(t *testing.T) {
	t.Parallel()
	for _, node := range []string{"main", "other"} {
		n := newNeighbours(node)
		n.report(names.Disks, health.Problem{Code: health.DiskLow, Object: "/var/lib/kelp", Cause: "the disk is running out of inodes"})
		n.report("maintenance", health.Problem{Code: health.DatastoreDiskLow, Cause: "little is left"})
		if count := Diagnose(*n.e).Count(issue.Problem); count != 0 {
			t.Errorf("a low disk without victims has %d problems", count)
		}
		n.press(corev1.NodeDiskPressure)
		for _, age := range []time.Duration{1, 3, 5} {
			n.evict("good-x", "ephemeral-storage", "76Ki", age*time.Minute)
		}
		victims := []string{"DiskPressure", "datastore-disk-low", "shop/good-0 is Pending", "shop/good keeps losing", "Ingress shop/good"}
		n.check(t, "running out of inodes", victims...)

		n.report("volume-trash", health.Problem{Code: health.VolumeFillsDisk, Object: "shop/data", Cause: "the volume of shop/data fills its disk"})
		p := n.bad.pod(0)
		p.Status = corev1.PodStatus{Phase: corev1.PodPending}
		n.event("bad-0", "FailedMount", "the volume fills its disk", time.Second)
		n.check(t, "shop/data fills its disk", append(victims, "running out of inodes", "shop/bad-0 is Pending")...)
	}
}

func TestEvictedCulpritIsNamedAfterItIsGone(t *testing.T) {
	t.Parallel()
	for lacking, condition := range map[string]corev1.NodeConditionType{"memory": corev1.NodeMemoryPressure, "ephemeral-storage": corev1.NodeDiskPressure} {
		n := newNeighbours("main")
		n.press(condition)
		n.evict("good-abc-x", lacking, "200Mi", 2*time.Minute)
		n.evict("bad-abc-x", lacking, "1048576Ki", time.Minute)
		n.check(t, "Deployment shop/bad used 1", string(condition), "shop/good has lost a pod", "shop/good-0 is Pending")
	}
}

func TestPodsOfDeletedCulpritAreNoVictims(t *testing.T) {
	t.Parallel()
	n := newNeighbours("main")
	n.evict("deleted-abc-x", "memory", "1048576Ki", 2*time.Minute)
	n.event("deleted-abc-y", "Evicted", "The node had condition: [MemoryPressure]. ", time.Minute)
	if r := Diagnose(*n.e); r.Count(issue.Problem) != 0 || r.Count(issue.Warning) != 1 {
		t.Errorf("want only a warning, got %+v", r.Findings)
	}
}

func TestContainerThatEndedInGoodOrderWasNotKilled(t *testing.T) {
	t.Parallel()
	n := newNeighbours("main")
	n.good.pod(0).Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled", FinishedAt: ago(time.Minute)}
	if r := Diagnose(*n.e); r.Count(issue.Problem)+r.Count(issue.Warning) != 0 {
		t.Errorf("got %+v", r.Findings)
	}
}

func TestSmallEvictedPodIsNoCulprit(t *testing.T) {
	t.Parallel()
	n := newNeighbours("main")
	n.press(corev1.NodeMemoryPressure)
	n.evict("good-abc-x", "memory", "2Mi", time.Minute)
	n.check(t, "has MemoryPressure", "shop/good has lost a pod", "shop/good-0 is Pending")
}

func TestKilledCulpritIsNamed(t *testing.T) {
	t.Parallel()
	n := newNeighbours("main")
	n.press(corev1.NodeMemoryPressure)
	n.bad.pod(0).Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137, FinishedAt: ago(time.Minute)}
	n.check(t, "Deployment shop/bad probably used the most", "MemoryPressure", "shop/good-0 is Pending")
}

func TestCulpritOfProcessesIsFirstWhileItHasThem(t *testing.T) {
	t.Parallel()
	n := newNeighbours("main")
	n.event("bad-0", pids.NearLimit, "it uses 1400", 5*time.Minute)
	if summary := Diagnose(*n.e).Summary(); summary != "no problems found" {
		t.Errorf("after an old event: %s", summary)
	}
	n.event("bad-0", pids.NearLimit, "it uses 1500", time.Second)
	n.check(t, "Deployment shop/bad is at or near its limit of processes: pod bad-0: it uses 1500")
	n.press(corev1.NodePIDPressure)
	n.check(t, "Deployment shop/bad", "PIDPressure", "shop/good-0 is Pending")
}
