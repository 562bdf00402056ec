package workloads

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestStartupProbeExcusesOnlyTheStart(t *testing.T) {
	t.Parallel()
	const running = 2 * time.Minute
	for _, c := range []struct {
		name    string
		started bool
		unready time.Duration
		want    string
	}{
		{"starts", false, running + time.Second, ""},
		{"waits for its first readiness probe", true, running + time.Second, ""},
		{"was restarted", true, running - time.Second, ""},
		{"starts after a late report of its restart", false, time.Minute, ""},
		{"was ready", true, time.Minute, "unready"},
	} {
		s := corev1.ContainerStatus{Name: "web", Started: &c.started}
		s.State.Running = &corev1.ContainerStateRunning{StartedAt: ago(running)}
		var p corev1.Pod
		p.Spec.Containers = []corev1.Container{{Name: "web", StartupProbe: &corev1.Probe{PeriodSeconds: 5, FailureThreshold: 60}}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{s}
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionFalse, LastTransitionTime: ago(c.unready)}}
		if _, got := checkRunning(observe.Evidence{Now: ago(0).Time}, &p); got != c.want {
			t.Errorf("a container that %s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCrashIsReportedAlikeDuringAndBetweenRuns(t *testing.T) {
	t.Parallel()
	e := observe.Evidence{Now: ago(0).Time}
	crash := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: ago(time.Minute), FinishedAt: ago(20 * time.Second)}}
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(10 * time.Second)}}
	waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	for restarts, want := range map[int32]string{1: "crash", 2: "crash loop", 3: "crash loop"} {
		for _, state := range []corev1.ContainerState{running, waiting} {
			p := corev1.Pod{Spec: corev1.PodSpec{NodeName: "a"}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "web", RestartCount: restarts, State: state, LastTerminationState: crash}}
			if _, got := checkState(e, &p); got != want {
				t.Errorf("after %d restarts, in the state %v: got %q, want %q", restarts, &state, got, want)
			}
		}
	}
}
