package scheduling

import (
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// Cluster has the objects that decide where pods can run. It never changes them, because they can
// belong to a Cache. It is not safe for concurrent use.
type Cluster struct {
	Nodes map[string]*corev1.Node
	// Claims is indexed by namespace/name.
	Claims map[string]*corev1.PersistentVolumeClaim

	pods       []*corev1.Pod // without those that have ended
	volumes    []*corev1.PersistentVolume
	namespaces []*corev1.Namespace
	priorities []*schedulingv1.PriorityClass
	workloads  map[types.UID]*workload
	filters    *filters // nil until the first pod is checked
}

func newCluster() *Cluster {
	return &Cluster{Nodes: map[string]*corev1.Node{}, Claims: map[string]*corev1.PersistentVolumeClaim{}, workloads: map[types.UID]*workload{}}
}

func (c *Cluster) add(object any) {
	switch o := object.(type) {
	case *corev1.Node:
		c.Nodes[o.Name] = o
	case *corev1.Namespace:
		c.namespaces = append(c.namespaces, o)
	case *corev1.PersistentVolumeClaim:
		c.Claims[o.Namespace+"/"+o.Name] = o
	case *corev1.PersistentVolume:
		c.volumes = append(c.volumes, o)
	case *schedulingv1.PriorityClass:
		c.priorities = append(c.priorities, o)
	case *corev1.Pod:
		if !podutil.IsPodTerminal(o) {
			c.pods = append(c.pods, o)
		}
	}
	if w := workloadOf(object); w != nil && w.GetDeletionTimestamp() == nil {
		c.workloads[w.GetUID()] = w
	}
}

// setPriority gives the pod of a template the priority that admission would give it.
func (c *Cluster) setPriority(pod *corev1.Pod) {
	for _, class := range c.priorities {
		isDefault := class.GlobalDefault && pod.Spec.PriorityClassName == ""
		if isDefault || class.Name == pod.Spec.PriorityClassName {
			pod.Spec.Priority = &class.Value
			pod.Spec.PreemptionPolicy = class.PreemptionPolicy
		}
	}
}
