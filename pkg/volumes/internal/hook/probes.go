package hook

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// minTolerance is what the strictest probe tolerates: half of a timeout of one second.
const minTolerance = 500 * time.Millisecond

// Probes is what the probes of a pod mean for its freeze.
type Probes struct {
	// Tolerate is the longest freeze for which the kubelet restarts no container. It is 0 if there is no limit.
	Tolerate time.Duration
	// Reset is the time after a thaw until the kubelet has forgotten the failures that lead to a restart.
	Reset time.Duration
	// Ready is the time after a thaw until the pod is ready again.
	Ready time.Duration
}

// ProbesOf reads the probes of all containers of a pod, including sidecars. Only those may have probes among the
// init containers. A TCP probe counts, too: the kernel accepts its connection only until clients have filled the backlog.
func ProbesOf(pod *corev1.Pod, now time.Time) (p Probes) {
	statuses := map[string]corev1.ContainerStatus{}
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		statuses[s.Name] = s
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.LivenessProbe != nil { // also while the container starts, because the freeze follows the first pass
			p.limit(c.LivenessProbe, 0)
		}
		if used, isStarting := startupTime(statuses[c.Name], now); isStarting && c.StartupProbe != nil {
			p.limit(c.StartupProbe, max(used-seconds(c.StartupProbe.InitialDelaySeconds), 0))
		}
		if c.ReadinessProbe != nil {
			p.Ready = max(p.Ready, timeToSucceed(c.ReadinessProbe))
		}
	}
	return p
}

// limit adds a probe that restarts its container, and has been failing for a time.
func (p *Probes) limit(probe *corev1.Probe, failing time.Duration) {
	left := max(tolerance(probe)-failing, minTolerance)
	p.Tolerate = min(left, cmp.Or(p.Tolerate, left))
	p.Reset = max(p.Reset, timeToSucceed(probe))
}

// startupTime returns how long a container has been running, unless it has passed its startup probe.
func startupTime(s corev1.ContainerStatus, now time.Time) (used time.Duration, isStarting bool) {
	switch {
	case s.Started != nil && *s.Started:
		return 0, false
	case s.State.Running == nil:
		return 0, true
	}
	return now.Sub(s.State.Running.StartedAt.Time), true
}

// tolerance returns the longest freeze that a probe survives, whenever the freeze begins.
//
// The kubelet (pkg/kubelet/prober/worker.go) runs one attempt at a time: at each tick of the period, or at once if the
// previous attempt has taken longer. It restarts the container after failureThreshold failures in a row. The first
// attempt can begin with the freeze, so the pod must run again when the last attempt begins. A single attempt gets
// half of its timeout to respond.
func tolerance(probe *corev1.Probe) time.Duration {
	timeout := seconds(probe.TimeoutSeconds)
	interval := max(seconds(probe.PeriodSeconds), timeout)
	return max(times(probe.FailureThreshold-1, interval), timeout/2)
}

// timeToSucceed returns when a probe has succeeded at the latest, once its container responds.
func timeToSucceed(probe *corev1.Probe) time.Duration {
	return times(probe.SuccessThreshold, seconds(probe.PeriodSeconds)) + seconds(probe.TimeoutSeconds)
}

// seconds and times limit their results, so that no value of a probe causes an overflow.
func seconds(count int32) time.Duration { return times(count, time.Second) }

func times(count int32, d time.Duration) time.Duration {
	const limit = 2 * MaxTimeout
	return min(time.Duration(min(count, int32(limit/time.Second)))*d, limit)
}
