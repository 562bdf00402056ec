package metricsapi

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corelisters "k8s.io/client-go/listers/core/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
	"k8s.io/metrics/pkg/apis/metrics"
	"sigs.k8s.io/metrics-server/pkg/api"
)

// window is the usual time between two samples of a container in the kubelet. The CPU usage is the
// average of this time.
const window = 15 * time.Second

// usage is what the kubelet of a node has measured. It has no entries for what the kubelet has not
// measured twice yet.
type usage struct {
	measured metav1.Time         // when the node was measured
	node     corev1.ResourceList // nil if it is unknown
	pods     map[types.NamespacedName]podUsage
}

type podUsage struct {
	measured   metav1.Time
	containers []metrics.ContainerMetrics
}

// usageOf returns the usage in a summary.
func usageOf(s *stats.Summary) *usage {
	u := &usage{pods: make(map[types.NamespacedName]podUsage, len(s.Pods))}
	// A node always uses some CPU time: 0 means that it was measured only once.
	if cpu := s.Node.CPU; cpu != nil && cpu.UsageNanoCores != nil && *cpu.UsageNanoCores > 0 {
		u.measured, u.node = cpu.Time, resources(cpu, s.Node.Memory)
	}
	for _, pod := range s.Pods {
		if p, complete := podUsageOf(pod); complete {
			u.pods[types.NamespacedName{Namespace: pod.PodRef.Namespace, Name: pod.PodRef.Name}] = p
		}
	}
	return u
}

// podUsageOf returns the usage of a pod. It is incomplete if one of its containers has just started:
// the sum would mislead the HorizontalPodAutoscaler.
func podUsageOf(pod stats.PodStats) (p podUsage, complete bool) {
	for _, c := range pod.Containers {
		used := resources(c.CPU, c.Memory)
		if used == nil {
			return podUsage{}, false
		}
		if len(p.containers) == 0 || c.CPU.Time.Before(&p.measured) {
			p.measured = c.CPU.Time
		}
		p.containers = append(p.containers, metrics.ContainerMetrics{Name: c.Name, Usage: used})
	}
	return p, len(p.containers) > 0
}

// resources returns nil if the CPU or memory usage is unknown.
func resources(cpu *stats.CPUStats, memory *stats.MemoryStats) corev1.ResourceList {
	if cpu == nil || cpu.UsageNanoCores == nil || memory == nil {
		return nil
	}
	// The kubelet writes 0 for a container that it has not measured yet.
	if total, set := cpu.UsageCoreNanoSeconds, memory.WorkingSetBytes; total == nil || *total == 0 || set == nil || *set == 0 {
		return nil
	}
	return corev1.ResourceList{
		corev1.ResourceCPU:    *resource.NewScaledQuantity(int64(*cpu.UsageNanoCores), resource.Nano),
		corev1.ResourceMemory: *resource.NewQuantity(int64(*memory.WorkingSetBytes), resource.BinarySI),
	}
}

// getter returns metrics of nodes and pods.
type getter struct {
	pods  corelisters.PodLister
	usage func(nodes []string) map[string]*usage
}

var _ api.MetricsGetter = getter{}

// GetNodeMetrics returns the metrics of the nodes that have some.
func (g getter) GetNodeMetrics(nodes ...*corev1.Node) ([]metrics.NodeMetrics, error) {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	all := g.usage(names)
	found := make([]metrics.NodeMetrics, 0, len(nodes))
	for _, n := range nodes {
		if u := all[n.Name]; u != nil && u.node != nil {
			found = append(found, metrics.NodeMetrics{
				ObjectMeta: metav1.ObjectMeta{Name: n.Name, Labels: n.Labels, CreationTimestamp: metav1.Now()},
				Timestamp:  u.measured, Window: metav1.Duration{Duration: window}, Usage: u.node,
			})
		}
	}
	return found, nil
}

// GetPodMetrics returns the metrics of the pods that have some. It reads only the nodes of these
// pods.
func (g getter) GetPodMetrics(pods ...*metav1.PartialObjectMetadata) ([]metrics.PodMetrics, error) {
	nodeOf := make(map[types.NamespacedName]string, len(pods))
	seen := map[string]bool{}
	var names []string
	for _, p := range pods {
		pod, err := g.pods.Pods(p.Namespace).Get(p.Name)
		if err != nil {
			continue // it was just deleted
		}
		node := pod.Spec.NodeName
		nodeOf[types.NamespacedName{Namespace: p.Namespace, Name: p.Name}] = node
		if !seen[node] {
			seen[node], names = true, append(names, node)
		}
	}
	all := g.usage(names)
	found := make([]metrics.PodMetrics, 0, len(pods))
	for _, p := range pods {
		name := types.NamespacedName{Namespace: p.Namespace, Name: p.Name}
		u := all[nodeOf[name]]
		if u == nil {
			continue
		}
		if m, known := u.pods[name]; known {
			found = append(found, metrics.PodMetrics{
				ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: p.Labels, CreationTimestamp: metav1.Now()},
				Timestamp:  m.measured, Window: metav1.Duration{Duration: window}, Containers: m.containers,
			})
		}
	}
	return found, nil
}
