package observe

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

// PodIndex finds pods without a pass over their namespace, which for each Service would take quadratic time.
// Its lists have the order of the evidence. It is not safe for concurrent use.
type PodIndex struct {
	pods []corev1.Pod
	// Each map is filled at its first use, because most checks of a healthy cluster need only one.
	byName  map[types.NamespacedName]*corev1.Pod
	byLabel map[podLabel][]*corev1.Pod
}

type podLabel struct{ namespace, key, value string }

// IndexPods returns an index of all pods.
func (e Evidence) IndexPods() *PodIndex { return &PodIndex{pods: e.Cluster.Pods} }

// Named returns the pod with a name, or nil.
func (x *PodIndex) Named(namespace, name string) *corev1.Pod {
	if x.byName == nil {
		x.byName = make(map[types.NamespacedName]*corev1.Pod, len(x.pods))
		for i := range x.pods {
			p := &x.pods[i]
			x.byName[types.NamespacedName{Namespace: p.Namespace, Name: p.Name}] = p
		}
	}
	return x.byName[types.NamespacedName{Namespace: namespace, Name: name}]
}

// SelectedBy returns the pods that the selector of a Service matches, in any phase.
func (x *PodIndex) SelectedBy(s *corev1.Service) (selected []*corev1.Pod) {
	var fewest []*corev1.Pod
	for key, value := range s.Spec.Selector {
		labelled := x.withLabel(podLabel{s.Namespace, key, value})
		if len(labelled) == 0 {
			return nil
		}
		if fewest == nil || len(labelled) < len(fewest) {
			fewest = labelled
		}
	}
	for _, p := range fewest {
		if Serves(s, p.Labels) {
			selected = append(selected, p)
		}
	}
	return selected
}

// ReadyPodsOf returns the pods that get the connections of a Service.
func (x *PodIndex) ReadyPodsOf(s *corev1.Service) (ready []*corev1.Pod) {
	for _, p := range x.SelectedBy(s) {
		if podutil.IsPodReady(p) && p.DeletionTimestamp == nil {
			ready = append(ready, p)
		}
	}
	return ready
}

func (x *PodIndex) withLabel(wanted podLabel) []*corev1.Pod {
	if x.byLabel == nil {
		x.byLabel = map[podLabel][]*corev1.Pod{}
		for i := range x.pods {
			p := &x.pods[i]
			for key, value := range p.Labels {
				label := podLabel{p.Namespace, key, value}
				x.byLabel[label] = append(x.byLabel[label], p)
			}
		}
	}
	return x.byLabel[wanted]
}
