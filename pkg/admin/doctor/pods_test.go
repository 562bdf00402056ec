package doctor

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

// pendingPod returns a pod without a node.
func pendingPod(name, message string) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: ago(time.Minute)},
		Spec: corev1.PodSpec{SchedulerName: "default-scheduler", Containers: []corev1.Container{{
			Name: "c", Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("100")}},
		}}},
		Status: corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: "Unschedulable", Message: message}}},
	}
}

// waitingPod returns a pod on node main with a container that is not running.
func waitingPod(name, reason, message string) corev1.Pod {
	p := pendingPod(name, "")
	p.Spec.NodeName, p.Status.Conditions = "main", nil
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: "c", Image: "example.test/a:1", RestartCount: 7,
		State:                corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: message}},
		LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3}},
	}}
	return p
}

func event(kind, name, reason, message string, age time.Duration) corev1.Event {
	return corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, InvolvedObject: corev1.ObjectReference{Kind: kind, Namespace: "shop", Name: name}, Reason: reason, Message: message,
		Type: corev1.EventTypeWarning, LastTimestamp: ago(age),
	}
}

func TestUnscheduledPods(t *testing.T) {
	t.Parallel()
	unschedulable := func(message string, more ...func(*observe.Evidence, *corev1.Pod)) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			p := pendingPod("web", message)
			for _, change := range more {
				change(e, &p)
			}
			e.Cluster.Pods = append(e.Cluster.Pods, p)
		}
	}
	claim := func(phase corev1.PersistentVolumeClaimPhase, class *string) func(*observe.Evidence, *corev1.Pod) {
		return func(e *observe.Evidence, p *corev1.Pod) {
			p.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
			if phase != "" {
				e.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{StorageClassName: class}, Status: corev1.PersistentVolumeClaimStatus{Phase: phase}}}
			}
		}
	}
	const unbound = "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims. preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling."
	for name, f := range map[string]fault{
		"too large": {unschedulable("0/1 nodes are available: 1 Insufficient cpu. preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."), issue.Problem,
			[]string{"pods: pod shop/web is Pending: it has no node", "insufficient cpu on 1 node (requested 100, largest node has 2)", "request less", "kelp kubectl -n shop describe pod web"}},
		"several reasons": {unschedulable("0/3 nodes are available: 1 node(s) were unschedulable, 2 Insufficient cpu.", func(e *observe.Evidence, _ *corev1.Pod) { e.Cluster.Nodes[0].Spec.Unschedulable = true }), issue.Problem,
			[]string{"pods:", "1 node cordoned: main; insufficient cpu on 2 nodes", "kelp kubectl uncordon NODE"}},
		"a taint": {unschedulable("0/1 nodes are available: 1 node(s) had untolerated taint(s).", func(e *observe.Evidence, _ *corev1.Pod) {
			e.Cluster.Nodes[0].Spec.Taints = []corev1.Taint{{Key: "for", Value: "gpu", Effect: corev1.TaintEffectNoSchedule}, {Key: "soft", Effect: corev1.TaintEffectPreferNoSchedule}}
		}), issue.Problem, []string{"1 node with untolerated taints: for=gpu:NoSchedule on main |"}},
		"one tolerated taint": {unschedulable("0/1 nodes are available: 1 node(s) had untolerated taint(s).", func(e *observe.Evidence, p *corev1.Pod) {
			e.Cluster.Nodes[0].Spec.Taints = []corev1.Taint{{Key: "a", Effect: corev1.TaintEffectNoSchedule}, {Key: "b", Effect: corev1.TaintEffectNoExecute}}
			p.Spec.Tolerations = []corev1.Toleration{{Key: "a", Operator: corev1.TolerationOpExists}}
		}), issue.Problem, []string{"untolerated taints: b:NoExecute on main |"}},
		"a selector":     {unschedulable("0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector.", func(_ *observe.Evidence, p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{"disk": "ssd"} }), issue.Problem, []string{"1 node excluded by node selector or affinity: disk=ssd"}},
		"host ports":     {unschedulable("0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports."), issue.Problem, []string{"1 node where the host port is in use"}},
		"anti-affinity":  {unschedulable("0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules."), issue.Problem, []string{"2 nodes excluded by pod anti-affinity"}},
		"unknown reason": {unschedulable("0/1 nodes are available: 1 node(s) had the wrong colour."), issue.Problem, []string{"had the wrong colour"}},
		"no nodes":       {unschedulable("no nodes available to schedule pods"), issue.Problem, []string{"the cluster has no nodes"}},
		"no claim":       {unschedulable(`0/1 nodes are available: persistentvolumeclaim "data" not found.`, claim("", nil)), issue.Problem, []string{"PersistentVolumeClaim data does not exist", "get pvc"}},
		"claims that could not be listed": {unschedulable(unbound, claim("", nil), func(e *observe.Evidence, _ *corev1.Pod) {
			e.Cluster.Errs = map[string]string{"persistentvolumeclaims": "timeout"}
		}), issue.Problem, []string{"it has no node", "| pod has unbound immediate PersistentVolumeClaims |"}},
		"no such class":    {unschedulable(unbound, claim(corev1.ClaimPending, ptr.To("fast"))), issue.Problem, []string{`PersistentVolumeClaim data is not bound: StorageClass "fast" does not exist (available: local-path)`, "describe pvc data"}},
		"no default class": {unschedulable(unbound, claim(corev1.ClaimPending, nil)), issue.Problem, []string{"it has no StorageClass, and there is no default one"}},
		"no provisioner":   {unschedulable(unbound, claim(corev1.ClaimPending, ptr.To("local-path"))), issue.Problem, []string{"PersistentVolumeClaim data is not bound: the provisioner ", "has not created a volume and reports no error"}},
		"gates": {unschedulable("", func(_ *observe.Evidence, p *corev1.Pod) {
			p.Status.Conditions[0].Reason = corev1.PodReasonSchedulingGated
		}), issue.Warning, []string{"it has scheduling gates"}},
		"no scheduler":    {unschedulable("", func(_ *observe.Evidence, p *corev1.Pod) { p.Status.Conditions = nil }), issue.Problem, []string{"the scheduler did not process it"}},
		"wrong scheduler": {unschedulable("", func(_ *observe.Evidence, p *corev1.Pod) { p.Status.Conditions, p.Spec.SchedulerName = nil, "mine" }), issue.Problem, []string{`it requests the scheduler "mine"`}},
		"new pod": {unschedulable("", func(_ *observe.Evidence, p *corev1.Pod) {
			p.Status.Conditions, p.CreationTimestamp = nil, ago(time.Second)
		}), issue.Note, []string{"pods: 1 of 1 pods are not ready yet"}},
	} {
		f.check(t, name)
	}
}

func TestPodThatCannotStartAfterAReboot(t *testing.T) {
	t.Parallel()
	withEventAt := func(age time.Duration) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			p := waitingPod("web", "ContainerCreating", "")
			p.Status.Phase = corev1.PodRunning
			p.Status.Conditions = []corev1.PodCondition{{
				Type:               corev1.PodReadyToStartContainers,
				Status:             corev1.ConditionFalse,
				LastTransitionTime: ago(3 * time.Minute),
			}}
			e.Cluster.Pods = append(e.Cluster.Pods, p)
			e.Cluster.Events = []corev1.Event{event("Pod", "web", "FailedMount", `secret "s" not found`, age)}
		}
	}
	fault{withEventAt(time.Minute), issue.Problem, []string{"pod shop/web cannot start again", `secret "s" not found`}}.check(t, "lasting")
	fault{withEventAt(170 * time.Second), issue.Note, []string{"not ready yet"}}.check(t, "only during the boot")
}

func TestContainerThatARebootHasStoppedHasNotCrashed(t *testing.T) {
	t.Parallel()
	withRun := func(start, end time.Duration) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			p := waitingPod("web", "", "")
			p.Spec.RestartPolicy = corev1.RestartPolicyAlways
			p.Status.Phase = corev1.PodRunning
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, LastTransitionTime: ago(5 * time.Second)}}
			p.Status.ContainerStatuses[0].RestartCount = 1
			p.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{StartedAt: ago(start), FinishedAt: ago(end)}}
			e.Cluster.Pods = append(e.Cluster.Pods, p)
		}
	}
	fault{withRun(time.Hour, 20*time.Second), issue.Note, []string{"not ready yet"}}.check(t, "ended before the boot")
	fault{withRun(4*time.Second, time.Second), issue.Warning, []string{"crashed"}}.check(t, "ended after the boot")
}

func TestScheduledPods(t *testing.T) {
	t.Parallel()
	with := func(p corev1.Pod, events ...corev1.Event) func(*observe.Evidence) {
		return func(e *observe.Evidence) { e.Cluster.Pods, e.Cluster.Events = append(e.Cluster.Pods, p), events }
	}
	creating := func(age time.Duration) corev1.Pod {
		p := waitingPod("web", "ContainerCreating", "")
		p.CreationTimestamp = ago(age)
		return p
	}
	deleted := creating(time.Hour)
	deleted.DeletionTimestamp = ptr.To(ago(5 * time.Minute))
	deleted.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	held := deleted
	held.Finalizers = []string{"example.test/hold"}
	heldEnded := held
	heldEnded.Status.Phase = corev1.PodSucceeded
	oom := waitingPod("web", "CrashLoopBackOff", "")
	oom.Status.ContainerStatuses[0].LastTerminationState.Terminated.Reason = "OOMKilled"
	once := waitingPod("web", "CrashLoopBackOff", "")
	once.Status.ContainerStatuses[0].RestartCount = 1
	ended := waitingPod("web", "", "")
	ended.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 4}}
	for name, f := range map[string]fault{
		"no such image": {with(waitingPod("web", "ErrImagePull", `failed to pull image: example.test/a:1: not found`)), issue.Problem,
			[]string{"pods: pod shop/web: container c cannot pull its image", "example.test/a:1 does not exist in the registry", "correct its name or tag"}},
		"no such image, later":           {with(waitingPod("web", "ImagePullBackOff", "Back-off pulling image"), event("Pod", "web", "Failed", `Failed to pull image "a": not found`, time.Minute)), issue.Problem, []string{"does not exist in the registry"}},
		"no registry":                    {with(waitingPod("web", "ErrImagePull", "dial tcp: lookup example.test: no such host")), issue.Problem, []string{"the registry is unreachable from node main", "configure a mirror in /etc/kelp/registries.yaml"}},
		"no password":                    {with(waitingPod("web", "ErrImagePull", "401 Unauthorized")), issue.Problem, []string{"requires credentials", "add credentials"}},
		"no registry, a digest with 401": {with(waitingPod("web", "ErrImagePull", `Get "https://r.test/v2/a/blobs/sha256:9401ab": dial tcp: no such host`)), issue.Problem, []string{"the registry is unreachable from node main"}},
		"full disk of an agent":          {with(waitingPod("web", "ErrImagePull", "write /x: no space left on device")), issue.Problem, []string{"no space left on device |", "on main: df -h /var/lib/kelp ;"}},
		"read-only disk of an agent":     {with(waitingPod("web", "ErrImagePull", "mkdir /x: read-only file system")), issue.Problem, []string{"on main: mount it writable, then systemctl restart kelp-agent"}},
		"unknown CA":                     {with(waitingPod("web", "ErrImagePull", "x509: signed by unknown authority")), issue.Problem, []string{"certificate of the registry is not trusted"}},
		"never pulled":                   {with(waitingPod("web", "ErrImageNeverPull", "")), issue.Problem, []string{"is not on the node", "/var/lib/kelp/images on main"}},
		"a bad name":                     {with(waitingPod("web", "InvalidImageName", "")), issue.Problem, []string{`"example.test/a:1" is not a valid image name`}},
		"a missing secret":               {with(waitingPod("web", "CreateContainerConfigError", `secret "s" not found`)), issue.Problem, []string{`secret "s" not found`}},
		"crash loop":                     {with(waitingPod("web", "CrashLoopBackOff", "")), issue.Problem, []string{"container c is in a crash loop (7 restarts)", "it exited with status 3", "kelp kubectl -n shop logs web -c c --previous"}},
		"one crash":                      {with(once), issue.Warning, []string{"container c crashed and is being restarted", "it exited with status 3", "--previous"}},
		"crash loop before the back-off": {with(ended), issue.Problem, []string{"container c is in a crash loop (7 restarts)", "it exited with status 4"}},
		"out of memory":                  {with(oom), issue.Problem, []string{"is in a crash loop", "OOMKilled"}},
		"no volume":                      {with(creating(20*time.Second), event("Pod", "web", "FailedMount", `configmap "c" not found`, time.Second)), issue.Problem, []string{"pod shop/web is Pending on node main", `configmap "c" not found`}},
		"no sandbox":                     {with(creating(20*time.Second), event("Pod", "web", "FailedCreatePodSandBox", "plugin bridge failed", time.Second)), issue.Problem, []string{"plugin bridge failed"}},
		"slow":                           {with(creating(3 * time.Minute)), issue.Warning, []string{"pod shop/web is Pending on node main for 3m"}},
		"starting":                       {with(creating(20 * time.Second)), issue.Note, []string{"pods: 1 of 1 pods are not ready yet"}},
		"node not ready": {func(e *observe.Evidence) {
			with(creating(time.Minute))(e)
			e.Cluster.Nodes[0].Status.Conditions[0].Status = corev1.ConditionUnknown
		}, issue.Problem, []string{"pod shop/web is Pending on node main", "the node is not ready"}},
		"terminating":                  {with(deleted), issue.Problem, []string{"pod shop/web is stuck in Terminating", "its containers do not stop"}},
		"finished pod with finalizers": {with(heldEnded), issue.Problem, []string{"pod shop/web is stuck in Terminating", "finalizers"}},
		"finalizers":                   {with(held), issue.Problem, []string{"pod shop/web is stuck in Terminating", "finalizers", "example.test/hold"}},
		"deployment complete":          {with(creating(time.Second), event("ReplicaSet", "web-5d4f", "FailedCreate", `Error creating: pods "web-5d4f-x" is forbidden: exceeded quota: small, requested: cpu=1, used: cpu=1, limited: cpu=1`, time.Minute)), issue.Note, []string{"pods:"}},
		"quota of a deployment": {func(e *observe.Evidence) {
			e.Cluster.Deployments = append(e.Cluster.Deployments, appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web"}, Spec: appsv1.DeploymentSpec{Replicas: ptr.To(int32(2))}, Status: appsv1.DeploymentStatus{Replicas: 1}})
			e.Cluster.Events = []corev1.Event{event("ReplicaSet", "web-5d4f", "FailedCreate", `Error creating: pods "web-5d4f-x" is forbidden: exceeded quota: small, requested: cpu=1, used: cpu=1, limited: cpu=1`, time.Minute)}
		}, issue.Problem, []string{"pods: replicaset shop/web-5d4f cannot create pods", "exceeded quota: small, requested: cpu=1", "describe resourcequota"}},
		"quota of a deployment with a similar name": {func(e *observe.Evidence) {
			for name, replicas := range map[string]int32{"web": 2, "web-api": 1} {
				e.Cluster.Deployments = append(e.Cluster.Deployments, appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Spec: appsv1.DeploymentSpec{Replicas: ptr.To(int32(2))}, Status: appsv1.DeploymentStatus{Replicas: replicas}})
			}
			e.Cluster.Events = []corev1.Event{event("ReplicaSet", "web-api-5d4f", "FailedCreate", "exceeded quota: small", time.Minute)}
		}, issue.Problem, []string{"pods: replicaset shop/web-api-5d4f cannot create pods"}},
		"pod created after the event": {func(e *observe.Evidence) {
			p := creating(time.Second)
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "web"}}
			with(p, event("StatefulSet", "web", "FailedCreate", "exceeded quota: small", time.Minute))(e)
		}, issue.Note, []string{"pods:"}},
		"old event": {func(e *observe.Evidence) {
			e.Cluster.Events = []corev1.Event{event("StatefulSet", "web", "FailedCreate", "exceeded quota: small", time.Hour)}
		}, issue.Good, []string{"pods:"}},
	} {
		f.check(t, name)
	}
}

func TestSimilarPodsAreGrouped(t *testing.T) {
	t.Parallel()
	e := healthy()
	for i := range 40 {
		p := waitingPod(fmt.Sprintf("web-%d", i), "CrashLoopBackOff", "")
		p.OwnerReferences = []metav1.OwnerReference{{Name: "web"}}
		e.Cluster.Pods = append(e.Cluster.Pods, p, pendingPod(fmt.Sprintf("alone-%d", i), ""))
	}
	list := issue.Group(workloads.Check(e))
	if len(list) != 2 || list[0].Text != "pod shop/web-0: container c is in a crash loop (7 restarts), and 39 more like this" || len(list[1].Affected) != 40 {
		t.Errorf("%d findings: %+v", len(list), list)
	}
}
