package workloads

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRunThatEndedWithItsSandboxIsNoCrash(t *testing.T) {
	t.Parallel()
	s := corev1.ContainerStatus{RestartCount: 3}
	s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{StartedAt: ago(70 * time.Second), FinishedAt: ago(time.Minute)}
	for age, crash := range map[time.Duration]bool{time.Hour: true, 50 * time.Second: false} {
		var p corev1.Pod
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, LastTransitionTime: ago(age)}}
		if got := restartsOften(&p, s); got != crash {
			t.Errorf("with a sandbox from %s ago, a crash loop: %v", age, got)
		}
	}
}

func ago(d time.Duration) metav1.Time {
	return metav1.NewTime(time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC).Add(-d))
}
