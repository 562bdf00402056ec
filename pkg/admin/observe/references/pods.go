package references

import (
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

type podLabel struct{ namespace, key, value string }

// OwnerOf returns the workload of a pod: its Deployment or CronJob, or else its controller, or else the pod itself.
func (g *Graph) OwnerOf(p *corev1.Pod) objects.Name {
	ref := objects.ControllerOf(p)
	if ref.Kind == "" || ref.Kind == "Node" {
		return objects.Name{Kind: "Pod", Namespace: p.Namespace, Name: p.Name}
	}
	controller := objects.Name{Kind: ref.Kind, Namespace: p.Namespace, Name: ref.Name}
	if workload := g.WorkloadOf(controller); workload != controller {
		return workload
	}
	// An agent cannot list ReplicaSets.
	deployment, hasHash := strings.CutSuffix(ref.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	if ref.Kind == "ReplicaSet" && hasHash {
		return objects.Name{Kind: "Deployment", Namespace: p.Namespace, Name: deployment}
	}
	return controller
}

// Pod returns the pod with a name, or nil.
func (g *Graph) Pod(namespace, name string) *corev1.Pod {
	return g.pods[types.NamespacedName{Namespace: namespace, Name: name}]
}

// SelectedBy returns the pods that the selector of a Service matches, in any phase.
func (g *Graph) SelectedBy(s *corev1.Service) (selected []*corev1.Pod) {
	var fewest []*corev1.Pod
	for key, value := range s.Spec.Selector {
		labelled := g.withLabel(podLabel{s.Namespace, key, value})
		if len(labelled) == 0 {
			return nil
		}
		if fewest == nil || len(labelled) < len(fewest) {
			fewest = labelled
		}
	}
	for _, p := range fewest {
		if objects.Serves(s, p.Labels) {
			selected = append(selected, p)
		}
	}
	return selected
}

// ReadyPodsOf returns the pods that get the connections of a Service.
func (g *Graph) ReadyPodsOf(s *corev1.Service) (ready []*corev1.Pod) {
	for _, p := range g.SelectedBy(s) {
		if podutil.IsPodReady(p) && p.DeletionTimestamp == nil {
			ready = append(ready, p)
		}
	}
	return ready
}

func (g *Graph) withLabel(wanted podLabel) []*corev1.Pod {
	if g.byLabel == nil {
		g.byLabel = map[podLabel][]*corev1.Pod{}
		for i := range g.cluster.Pods {
			p := &g.cluster.Pods[i]
			for key, value := range p.Labels {
				label := podLabel{p.Namespace, key, value}
				g.byLabel[label] = append(g.byLabel[label], p)
			}
		}
	}
	return g.byLabel[wanted]
}

// WorkloadOf returns the Deployment of a ReplicaSet, the CronJob of a Job, or else the object itself.
func (g *Graph) WorkloadOf(name objects.Name) objects.Name {
	if owner := g.nodes[name]; owner != nil && owner.Name.Kind != "Pod" {
		return owner.Name
	}
	return name
}
