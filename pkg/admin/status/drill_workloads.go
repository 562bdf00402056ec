package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
)

// workloads are the objects that run pods, and the pods.
type workloads struct {
	deployments  []appsv1.Deployment
	replicaSets  []appsv1.ReplicaSet
	statefulSets []appsv1.StatefulSet
	daemonSets   []appsv1.DaemonSet
	pods         []corev1.Pod
}

func recoveredWorkloads(ctx context.Context, kube kubernetes.Interface) ([]Recovered, error) {
	apps, all := kube.AppsV1(), metav1.ListOptions{}
	deployments, deploymentsErr := apps.Deployments("").List(ctx, all)
	replicaSets, replicaSetsErr := apps.ReplicaSets("").List(ctx, all)
	statefulSets, statefulSetsErr := apps.StatefulSets("").List(ctx, all)
	daemonSets, daemonSetsErr := apps.DaemonSets("").List(ctx, all)
	pods, podsErr := kube.CoreV1().Pods("").List(ctx, all)
	if err := cmp.Or(deploymentsErr, replicaSetsErr, statefulSetsErr, daemonSetsErr, podsErr); err != nil {
		return nil, fmt.Errorf("list workloads: %w", err)
	}
	return workloads{deployments.Items, replicaSets.Items, statefulSets.Items, daemonSets.Items, pods.Items}.recovered(), nil
}

// recovered judges each workload by its pods. Its own status can still be that of the original.
func (w workloads) recovered() (list []Recovered) {
	owned := w.podsByOwner()
	add := func(kind string, o metav1.ObjectMeta, replicas *int32) {
		want := int(ptr.Deref(replicas, 1))
		if want > 0 {
			list = append(list, recovered(kind, o.Namespace+"/"+o.Name, podsProblem(owned[o.UID], want)))
		}
		delete(owned, o.UID)
	}
	for _, o := range w.deployments {
		add("Deployment", o.ObjectMeta, o.Spec.Replicas)
	}
	for _, o := range w.statefulSets {
		add("StatefulSet", o.ObjectMeta, o.Spec.Replicas)
	}
	for _, o := range w.daemonSets {
		add("DaemonSet", o.ObjectMeta, nil)
	}
	for _, pods := range owned { // those of operators and running Jobs, and those without a controller
		for _, pod := range pods {
			list = append(list, recovered("Pod", pod.Namespace+"/"+pod.Name, podProblem(pod)))
		}
	}
	slices.SortFunc(list, func(a, b Recovered) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind)) })
	return list
}

// podsByOwner returns the pods that should run, by their controller or its Deployment.
func (w workloads) podsByOwner() map[types.UID][]*corev1.Pod {
	parents := map[types.UID]types.UID{}
	for i := range w.replicaSets {
		if owner := metav1.GetControllerOf(&w.replicaSets[i]); owner != nil {
			parents[w.replicaSets[i].UID] = owner.UID
		}
	}
	owned := map[types.UID][]*corev1.Pod{}
	for i := range w.pods {
		pod, owner := &w.pods[i], types.UID("")
		if controller := metav1.GetControllerOf(pod); controller != nil {
			owner = cmp.Or(parents[controller.UID], controller.UID)
		}
		replaced := owner != "" && pod.Status.Phase == corev1.PodFailed
		if !replaced && pod.Status.Phase != corev1.PodSucceeded && pod.DeletionTimestamp == nil {
			owned[owner] = append(owned[owner], pod)
		}
	}
	return owned
}

// podsProblem returns why fewer pods are ready than wanted, or "".
func podsProblem(pods []*corev1.Pod, want int) string {
	ready, first := 0, ""
	for _, pod := range pods {
		problem := podProblem(pod)
		if problem == "" {
			ready++
		}
		first = cmp.Or(first, problem)
	}
	if ready >= want {
		return ""
	}
	return fmt.Sprintf("%d of %d pods are ready: %s", ready, want, cmp.Or(first, "its controller has not created the others"))
}

// podProblem returns why a pod is not ready, or "".
func podProblem(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		switch {
		case c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue:
			return ""
		case c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse:
			sentence, _, _ := strings.Cut(c.Message, ". ")
			return cmp.Or(sentence, "not scheduled")
		}
	}
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if c.State.Waiting != nil {
			return fmt.Sprintf("container %s waits: %s", c.Name, c.State.Waiting.Reason)
		}
	}
	return fmt.Sprintf("%s and not ready", strings.ToLower(string(cmp.Or(pod.Status.Phase, corev1.PodPending))))
}
