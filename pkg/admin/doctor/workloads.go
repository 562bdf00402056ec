package doctor

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
)

// workload is something that should keep running: a Deployment, a StatefulSet, a DaemonSet, the pods of
// another controller, or a pod without one.
type workload struct {
	*metav1.ObjectMeta
	kind                   string
	podLabels              map[string]string
	wanted, created, ready int32
	failure                string // why it cannot create pods, if it says so
	rollingOut             bool
	overdue                string // why its rollout has missed its deadline, if it has
	pods                   []*corev1.Pod
}

func (w workload) String() string { return w.kind + " " + w.Namespace + "/" + w.Name }

// workloadsOf returns the Deployments, StatefulSets and DaemonSets, without their pods.
func workloadsOf(c objects.Cluster) (list []workload) {
	for i := range c.Deployments {
		list = append(list, ofDeployment(&c.Deployments[i]))
	}
	for i := range c.StatefulSets {
		o := &c.StatefulSets[i]
		list = append(list, workload{
			ObjectMeta: &o.ObjectMeta, kind: "StatefulSet", podLabels: o.Spec.Template.Labels,
			wanted: ptr.Deref(o.Spec.Replicas, 1), created: o.Status.Replicas, ready: o.Status.AvailableReplicas,
			rollingOut: o.Status.CurrentRevision != o.Status.UpdateRevision && o.Status.UpdatedReplicas > 0,
		})
	}
	for i := range c.DaemonSets {
		o := &c.DaemonSets[i]
		list = append(list, workload{
			ObjectMeta: &o.ObjectMeta, kind: "DaemonSet", podLabels: o.Spec.Template.Labels,
			wanted: o.Status.DesiredNumberScheduled, created: o.Status.CurrentNumberScheduled, ready: o.Status.NumberAvailable,
			rollingOut: o.Status.UpdatedNumberScheduled < o.Status.CurrentNumberScheduled,
		})
	}
	return list
}

func ofDeployment(o *appsv1.Deployment) workload {
	w := workload{
		ObjectMeta: &o.ObjectMeta, kind: "Deployment", podLabels: o.Spec.Template.Labels,
		wanted: ptr.Deref(o.Spec.Replicas, 1), created: o.Status.Replicas, ready: o.Status.AvailableReplicas,
		rollingOut: !o.Spec.Paused && o.Status.UpdatedReplicas < o.Status.Replicas,
	}
	for _, c := range o.Status.Conditions {
		switch {
		case c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue:
			w.failure = c.Message
		case c.Type == appsv1.DeploymentProgressing && c.Reason == "ProgressDeadlineExceeded":
			w.overdue = c.Message
		}
	}
	return w
}

// workloadsWithPods returns all workloads. Pods of Jobs belong to none.
func workloadsWithPods(c objects.Cluster) []workload {
	list := workloadsOf(c)
	known := len(list)
	index := map[string]int{}
	for i, w := range list {
		index[w.String()] = i
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		w := workloadOfPod(p)
		replaced := podutil.IsPodTerminal(p) && w.kind != "Pod"
		if w.kind == "Job" || replaced || p.Status.Phase == corev1.PodSucceeded {
			continue
		}
		at, found := index[w.String()]
		if !found {
			at = len(list)
			index[w.String()] = at
			list = append(list, w)
		}
		list[at].pods = append(list[at].pods, p)
		if at >= known {
			list[at].count(p)
		}
	}
	return list
}

// count adds a pod to a workload that has no status of its own.
func (w *workload) count(p *corev1.Pod) {
	if p.DeletionTimestamp != nil {
		return
	}
	w.wanted++
	w.created++
	if podutil.IsPodReady(p) {
		w.ready++
	}
}

// workloadOfPod returns the kind and the name of the workload of a pod.
func workloadOfPod(p *corev1.Pod) workload {
	controller := controllerOf(p)
	w := workload{kind: controller.Kind, ObjectMeta: &metav1.ObjectMeta{Namespace: p.Namespace, Name: controller.Name}}
	deployment, ofDeployment := strings.CutSuffix(controller.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	switch {
	case controller.Kind == "ReplicaSet" && ofDeployment:
		w.kind = "Deployment"
		w.Name = deployment
	case controller.Kind == "", controller.Kind == "Node":
		w.kind = "Pod"
		w.Name = p.Name
	}
	return w
}
