package workloads

import (
	corev1 "k8s.io/api/core/v1"
)

// IDOfPod returns the ID that a verdict about the workload or the Job of a pod has.
func IDOfPod(p *corev1.Pod) string {
	w := workloadOfPod(p)
	return newWorkloadVerdict(w.Kind, w).ID()
}

// OfPod returns the kind, the namespace and the name of the workload or the Job of a pod.
func OfPod(p *corev1.Pod) Workload { return workloadOfPod(p) }
