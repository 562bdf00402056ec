package changes

import (
	"cmp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	// bootTime is how long an application may take to be ready again after a reboot.
	bootTime = 3 * time.Minute
	// statusLag is how late the kubelet may report a new sandbox.
	statusLag = 10 * time.Second
)

// failsElsewhere reports whether the failure of an object lies outside of what a change has touched. A deletion,
// a reboot and a change of a node leave no record, so the last recorded change would get the blame.
func (g *graph) failsElsewhere(subject *node, c change) bool {
	if g.getsNoRequests(subject) {
		return c.object != subject && c.object.Name.Kind != "IngressClass"
	}
	hasFailingPod := false
	for _, w := range g.backendsOf(subject) {
		for _, p := range w.failingPods() {
			hasFailingPod = true
			if !g.hasOutlived(w, p, c) && !g.startsAgainAfter(p, c.at) {
				return false
			}
		}
	}
	return hasFailingPod
}

// getsNoRequests reports whether an object is a site behind a gateway without an address.
func (g *graph) getsNoRequests(n *node) bool {
	ingress, isIngress := n.Object.(*networkingv1.Ingress)
	lacksAddress := isIngress && len(ingress.Status.LoadBalancer.Ingress) == 0
	mayUseGateway := n.Name.Kind == "IngressRoute" || lacksAddress
	return mayUseGateway && slices.ContainsFunc(g.Cluster.LoadBalancers, func(s corev1.Service) bool {
		return s.Namespace == routing.Namespace && s.Name == names.Gateway && len(s.Status.LoadBalancer.Ingress) == 0
	})
}

// hasOutlived reports whether a workload has worked after its update, and a pod now fails for lack of a node or
// a Service.
func (g *graph) hasOutlived(w *node, p *corev1.Pod, c change) bool {
	if c.object != w || c.update == nil || !hasRolledOut(w, c) {
		return false
	}
	if p.Spec.NodeName == "" {
		return true
	}
	if mayOnlySeemReady(p) {
		return false
	}
	earlier := &corev1.Pod{ObjectMeta: p.ObjectMeta, Spec: c.update.from.template.Spec} // the update may have set the address
	return len(workloads.AddressFaults(g.Evidence, p)) > 0 && len(workloads.AddressFaults(g.Evidence, earlier)) > 0
}

// hasRolledOut reports whether all pods of a workload were ready after an update.
func hasRolledOut(w *node, c change) bool {
	switch o := w.Object.(type) {
	case *appsv1.Deployment:
		return slices.ContainsFunc(o.Status.Conditions, func(condition appsv1.DeploymentCondition) bool {
			return condition.Reason == "NewReplicaSetAvailable" && !condition.LastUpdateTime.Time.Before(c.latest)
		})
	case *appsv1.StatefulSet: // the current revision may be older than a return to it
		return !c.update.to.isReused && o.Status.CurrentRevision == c.update.to.name
	}
	return false
}

// mayOnlySeemReady reports whether a pod may have been ready only between its crashes, for lack of a probe.
func mayOnlySeemReady(p *corev1.Pod) bool {
	for _, s := range p.Status.ContainerStatuses {
		hasProbe := slices.ContainsFunc(p.Spec.Containers, func(c corev1.Container) bool {
			isProbed := c.ReadinessProbe != nil || c.StartupProbe != nil
			return c.Name == s.Name && isProbed
		})
		if s.RestartCount > 0 && !s.Ready && !hasProbe {
			return true
		}
	}
	return false
}

// startsAgainAfter reports whether a pod has just got a new sandbox after a time, as in a reboot, and has not
// crashed in it yet.
func (g *graph) startsAgainAfter(p *corev1.Pod, since time.Time) bool {
	_, sandbox := podutil.GetPodCondition(&p.Status, corev1.PodReadyToStartContainers)
	if sandbox == nil || !sandbox.LastTransitionTime.After(since) || g.Now.Sub(sandbox.LastTransitionTime.Time) > bootTime {
		return false
	}
	hasRunBefore := false
	for _, s := range p.Status.ContainerStatuses {
		end := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		if end == nil {
			continue
		}
		// The status of a first crash can arrive together with that of the sandbox.
		if end.StartedAt.Add(statusLag).After(sandbox.LastTransitionTime.Time) {
			return false
		}
		hasRunBefore = true
	}
	return hasRunBefore
}
