package workloads

import (
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// Workload is something that should keep running: a Deployment, a StatefulSet, a DaemonSet, the pods of
// another controller, or a pod without one.
type Workload struct {
	*metav1.ObjectMeta
	Kind                   string
	PodLabels              map[string]string
	Wanted, created, ready int32
	failure                string // why it cannot create pods, if it says so
	rollingOut             bool
	overdue                string // why its rollout has missed its deadline, if it has
	pods                   []*corev1.Pod
}

// String returns the kind and the name for the text of a finding.
func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

func (w Workload) name() objects.Name { return objects.NameOf(w.Kind, w) }

// List returns the Deployments, StatefulSets and DaemonSets, without their pods.
func List(c objects.Cluster) (list []Workload) {
	for i := range c.Deployments {
		list = append(list, ofDeployment(&c.Deployments[i]))
	}
	for i := range c.StatefulSets {
		o := &c.StatefulSets[i]
		list = append(list, Workload{
			ObjectMeta: &o.ObjectMeta, Kind: "StatefulSet", PodLabels: o.Spec.Template.Labels,
			Wanted: ptr.Deref(o.Spec.Replicas, 1), created: o.Status.Replicas, ready: o.Status.AvailableReplicas,
			rollingOut: o.Status.CurrentRevision != o.Status.UpdateRevision && o.Status.UpdatedReplicas > 0,
		})
	}
	for i := range c.DaemonSets {
		o := &c.DaemonSets[i]
		list = append(list, Workload{
			ObjectMeta: &o.ObjectMeta, Kind: "DaemonSet", PodLabels: o.Spec.Template.Labels,
			Wanted: o.Status.DesiredNumberScheduled, created: o.Status.CurrentNumberScheduled, ready: o.Status.NumberAvailable,
			rollingOut: o.Status.UpdatedNumberScheduled < o.Status.CurrentNumberScheduled,
		})
	}
	return list
}

func ofDeployment(o *appsv1.Deployment) Workload {
	w := Workload{
		ObjectMeta: &o.ObjectMeta, Kind: "Deployment", PodLabels: o.Spec.Template.Labels,
		Wanted: ptr.Deref(o.Spec.Replicas, 1), created: o.Status.Replicas, ready: o.Status.AvailableReplicas,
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
func workloadsWithPods(e observe.Evidence) []Workload {
	c := e.Cluster
	graph := e.Graph()
	list := List(c)
	known := len(list)
	index := map[string]int{}
	for i, w := range list {
		index[w.String()] = i
	}
	for i := range c.Pods {
		p := &c.Pods[i]
		owner := graph.OwnerOf(p)
		w := Workload{Kind: owner.Kind, ObjectMeta: &metav1.ObjectMeta{Namespace: owner.Namespace, Name: owner.Name}}
		replaced := podutil.IsPodTerminal(p) && w.Kind != "Pod"
		if objects.ControllerOf(p).Kind == "Job" || replaced || p.Status.Phase == corev1.PodSucceeded {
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
func (w *Workload) count(p *corev1.Pod) {
	if p.DeletionTimestamp != nil {
		return
	}
	w.Wanted++
	w.created++
	if podutil.IsPodReady(p) {
		w.ready++
	}
}
