package doctor

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestOnlyWorkingWorkloadsAreGood(t *testing.T) {
	t.Parallel()
	running := func(age time.Duration, restarts, delay int32, probe string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			p := waitingPod("web", "", "")
			p.Status.Phase, p.Spec.Containers[0].ReadinessProbe = corev1.PodRunning, &corev1.Probe{InitialDelaySeconds: delay}
			s := &p.Status.ContainerStatuses[0]
			s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(age)}}
			s.RestartCount, s.LastTerminationState.Terminated.ExitCode = restarts, 0
			e.Cluster.Pods, e.Cluster.Events = []corev1.Pod{p}, []corev1.Event{event("Pod", "web", "Unhealthy", probe, 0)}
		}
	}
	job := func(failed, succeeded time.Duration) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.CronJobs = []batchv1.CronJob{{ObjectMeta: metav1.ObjectMeta{UID: "cron"}, Status: batchv1.CronJobStatus{LastSuccessfulTime: new(ago(succeeded))}}}
			e.Cluster.Jobs = []batchv1.Job{{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "dump", CreationTimestamp: ago(failed), OwnerReferences: []metav1.OwnerReference{{UID: "cron", Controller: new(true)}}},
				Status:     batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: "True", Reason: "DeadlineExceeded", LastTransitionTime: ago(failed)}}},
			}}
		}
	}
	for name, f := range map[string]fault{
		"readiness probe": {running(time.Hour, 0, 0, "Readiness probe failed: 404"), issue.Problem, []string{"shop/web", "not ready", "failed: 404"}},
		"slow start":      {running(2*time.Minute, 0, 300, ""), issue.Note, []string{"1 of 1 pods are not ready yet"}},
		"status 0":        {running(time.Second, 4, 0, ""), issue.Problem, []string{"crash loop", "status 0", "Job"}},
		"liveness probe":  {running(time.Second, 4, 0, "Liveness probe failed: 500"), issue.Problem, []string{"crash loop", "Liveness probe failed: 500"}},
		"failed Job":      {job(time.Hour, 2*time.Hour), issue.Problem, []string{"Job shop/dump has failed", "DeadlineExceeded"}},
		"old Job":         {job(30*time.Hour, 40*time.Hour), issue.Warning, []string{"Job shop/dump has failed"}},
		"later success":   {job(time.Hour, time.Minute), issue.Good, []string{"pods: "}},
		"no pods":         {func(e *observe.Evidence) { e.Cluster.StatefulSets = []appsv1.StatefulSet{{}} }, issue.Problem, []string{"StatefulSet", "0 of 1 pods"}},
	} {
		f.check(t, name)
	}
}
