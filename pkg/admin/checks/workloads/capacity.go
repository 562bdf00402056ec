package workloads

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Capacity has the figures on which the verdict about a workload rests.
type Capacity struct {
	ID              string // of that verdict
	Wanted, Serving int
	RollingOut      bool
	Pods            []*corev1.Pod
}

// Capacities describes the workloads that should keep running.
func Capacities(e observe.Evidence) (list []Capacity) {
	down := downNodes(e)
	for _, w := range workloadsWithPods(e) {
		list = append(list, Capacity{
			ID: w.name().ID(), Wanted: int(w.Wanted), Serving: tallyPods(e, w, down).serving, RollingOut: w.rollingOut, Pods: w.pods,
		})
	}
	return list
}

// StartTime returns how long the probes of its pods let them take to become ready.
func (c Capacity) StartTime() (longest time.Duration) {
	for _, p := range c.Pods {
		var sidecars, others time.Duration
		for _, one := range p.Spec.InitContainers { // they start one after the other
			sidecars += startTimeOf(one)
		}
		for _, one := range p.Spec.Containers {
			others = max(others, startTimeOf(one))
		}
		longest = max(longest, sidecars+others)
	}
	return longest
}

func startTimeOf(c corev1.Container) time.Duration {
	const day = 24 * 60 * 60 // against an overflow
	var seconds int64
	if p := c.StartupProbe; p != nil {
		seconds = int64(p.InitialDelaySeconds) + int64(p.FailureThreshold)*int64(max(p.PeriodSeconds, p.TimeoutSeconds))
	}
	for _, p := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe} { // older charts have only their delays
		if p != nil {
			seconds = max(seconds, int64(p.InitialDelaySeconds))
		}
	}
	return time.Duration(min(seconds, day)) * time.Second
}

// IsPackaged reports whether a pod is one of the gateway or of CoreDNS, with the image from a binary of kelp.
func IsPackaged(p *corev1.Pod) bool {
	inOwnNamespace := p.Namespace == metav1.NamespaceSystem || p.Namespace == routing.Namespace
	return inOwnNamespace && slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
		return strings.HasPrefix(c.Image, "kelp.local/gateway:") || strings.HasPrefix(c.Image, "kelp.local/coredns:")
	})
}

// awaitsUpgrade reports whether a pod of a newer leader waits for the upgrade of its node, which brings its image.
func awaitsUpgrade(e observe.Evidence, p *corev1.Pod) bool {
	if p.Status.Phase != corev1.PodPending || !IsPackaged(p) {
		return false
	}
	return slices.ContainsFunc(e.Cluster.Upgrades, func(u apis.Upgrade) bool {
		return u.Spec.Action == "" && !u.Finished() && !u.Status.Node(p.Spec.NodeName).Over()
	})
}
