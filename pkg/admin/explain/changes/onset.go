package changes

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

const (
	// shortly is how long before a failure a change counts.
	shortly = 15 * time.Minute
	// recently is how old a change may be if nothing records when the failure began.
	recently = time.Hour
	// longestBackOff is the longest time that the kubelet waits before it restarts a container.
	longestBackOff = 5 * time.Minute
)

// period is the time in which a change can have started a failure. Its end is zero if nothing is known.
type period struct{ start, end time.Time }

// before returns the period for a failure that began between two times.
func before(earliest, latest time.Time) period {
	return period{start: earliest.Add(-shortly), end: latest}
}

func (p period) isKnown() bool { return !p.end.IsZero() }

// earlier returns the period of the failure that began first.
func (p period) earlier(other period) period {
	if !p.isKnown() || other.isKnown() && other.end.Before(p.end) {
		return other
	}
	return p
}

// periodOf returns the period for a workload, or for the workloads behind a site or a Service.
func (g *graph) periodOf(n *node) (p period) {
	if n.Template != nil {
		return g.periodOfWorkload(n)
	}
	for _, w := range g.backendsOf(n) {
		// The old pods of a stuck rollout serve, so the site fails for another reason.
		if !slices.ContainsFunc(w.Pods, podutil.IsPodReady) {
			p = p.earlier(g.periodOfWorkload(w))
		}
	}
	return p
}

// backendsOf returns the workloads that get the requests of a site or a Service, or a workload itself.
func (g *graph) backendsOf(n *node) (list []*node) {
	if n.Template != nil {
		return []*node{n}
	}
	for _, name := range g.needs(n) {
		if next := g.nodes[name]; next != nil && (next.Template != nil || n.isSite() && name.Kind == service) {
			list = append(list, g.backendsOf(next)...)
		}
	}
	return list
}

func (g *graph) periodOfWorkload(w *node) (p period) {
	switch o := w.Object.(type) {
	case *batchv1.CronJob:
		return g.periodOfCronJob(o)
	case *batchv1.Job:
		return before(o.CreationTimestamp.Time, o.CreationTimestamp.Time)
	case *appsv1.Deployment:
		for _, c := range o.Status.Conditions {
			isUnavailable := c.Type == appsv1.DeploymentAvailable && c.Status == corev1.ConditionFalse && o.Status.ReadyReplicas == 0
			if isUnavailable || c.Type == appsv1.DeploymentReplicaFailure {
				p = p.earlier(before(c.LastTransitionTime.Time, c.LastTransitionTime.Time))
			}
		}
	}
	for _, pod := range w.Pods {
		ofPod := periodOfPod(pod)
		if !ofPod.isKnown() {
			continue
		}
		start := ofPod.start
		if p.isKnown() && p.start.Before(start) {
			start = p.start
		}
		p = p.earlier(ofPod)
		p.start = start
	}
	return p
}

// periodOfPod returns the period of a pod that is not ready. A pod can be ready between its crashes, and
// records only the last transition.
func periodOfPod(p *corev1.Pod) period {
	if p.DeletionTimestamp != nil || podutil.IsPodTerminal(p) {
		return period{}
	}
	created := p.CreationTimestamp.Time
	ready := podutil.GetPodReadyCondition(p.Status)
	if ready == nil {
		return before(created, created)
	}
	if ready.Status == corev1.ConditionTrue {
		return period{}
	}
	latest := ready.LastTransitionTime.Time
	earliest := latest
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		earliest = earliest.Add(-time.Duration(s.RestartCount) * longestBackOff)
	}
	if earliest.Before(created) {
		earliest = created
	}
	return before(earliest, latest)
}

// periodOfCronJob returns the time between the last run that has succeeded and the next run that is still known.
func (g *graph) periodOfCronJob(cron *batchv1.CronJob) (p period) {
	success := cron.Status.LastSuccessfulTime
	for i := range g.Cluster.Jobs {
		job := &g.Cluster.Jobs[i]
		if objects.ControllerOf(job).UID == cron.UID && !job.CreationTimestamp.Before(success) {
			p = p.earlier(before(job.CreationTimestamp.Time, job.CreationTimestamp.Time))
		}
	}
	if p.isKnown() && success != nil && success.Time.Before(p.start) {
		p.start = success.Time
	}
	return p
}

// isOnDownNode reports whether a workload has a pod on a node that does not respond.
func (g *graph) isOnDownNode(w *node) bool {
	down := observe.DownMachines(g.Evidence)
	return slices.ContainsFunc(w.Pods, func(p *corev1.Pod) bool { return down.Has(p.Spec.NodeName) })
}
