package workloads

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/kubernetes/pkg/util/parsers"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

const (
	// startLag is how late a run may start.
	startLag = 30 * time.Second
	// longBlock is how long a Job may hold up a single run, so that a daily one need not be missed three times.
	longBlock = time.Hour
	// maxOverlap is the number of unfinished Jobs from which they pile up.
	maxOverlap = 5
)

// checkSchedule reports a CronJob that does not get its work done, although none of its Jobs has failed.
// It counts by the schedule, because Kubernetes has no warning event for most of these cases.
func checkSchedule(e observe.Evidence, cron *batchv1.CronJob, pods map[string]*corev1.Pod) (run runFailure, failed bool) {
	spec := cron.Spec.Schedule
	if cron.Spec.TimeZone != nil {
		spec = "TZ=" + *cron.Spec.TimeZone + " " + spec
	}
	schedule, err := parsers.ParseCronScheduleWithPanicRecovery(spec)
	if err != nil || ptr.Deref(cron.Spec.Suspend, false) || cron.DeletionTimestamp != nil {
		return run, false
	}
	// overdue returns how long ago a number of runs after a time were due. The result can be negative.
	overdue := func(since time.Time, runs int) time.Duration {
		at := since.Local() // the zone of the controller
		for range runs {
			at = schedule.Next(at)
		}
		return e.Now.Sub(at)
	}
	if schedule.Next(e.Now).IsZero() {
		return run, false // a date such as February 31 is a common way to run it only by hand
	}
	started := ptr.Deref(cron.Status.LastScheduleTime, cron.CreationTimestamp).Time
	succeeded := ptr.Deref(cron.Status.LastSuccessfulTime, cron.CreationTimestamp).Time
	calm := undisturbedSince(e, cron)
	job, hangs := oldestRun(e, cron)
	policy := cron.Spec.ConcurrencyPolicy
	if policy == batchv1.ForbidConcurrent { // with a starting deadline, no run makes up for those that a long one held up
		calm = later(calm, succeeded)
	}
	blocked := policy == batchv1.ForbidConcurrent && len(cron.Status.Active) > 0
	next := []string{suggest.Describe("cronjob", cron)}

	var text, cause string
	missesRuns := func() bool { return overdue(started, minRepeats) > startLag || overdue(started, 1) > longBlock }
	switch {
	case blocked && hangs && missesRuns():
		text = "skips its runs"
		cause = describeRun(e, job) + ", and concurrencyPolicy is Forbid"
		next = endRun(job)
	case hangs && len(cron.Status.Active) >= maxOverlap && succeeded.Before(job.CreationTimestamp.Time):
		text = "starts runs that do not finish"
		cause = fmt.Sprintf("%d Jobs are active; %s", len(cron.Status.Active), describeRun(e, job))
		next = endRun(job)
	case !blocked && overdue(later(started, calm), minRepeats) > startLag:
		text = "skips its runs"
		cause = whyNotStarted(e, cron)
	case policy == batchv1.ReplaceConcurrent && job != nil && overdue(later(succeeded, calm), minRepeats+1) > startLag:
		text = "has finished none of its last runs"
		cause = "concurrencyPolicy is Replace, so a run is deleted if it lasts until the next one"
	default:
		return run, false
	}
	run.job = job
	run.cause = "CronJob " + cron.Namespace + "/" + cron.Name + " " + text
	run.finding = issue.NewProblem(issue.SubjectPods, run.cause, cause, next...)
	if job != nil && pods[job.Namespace+"/"+job.Name] != nil {
		run.finding = run.finding.WithLogsOf(pods[job.Namespace+"/"+job.Name])
	}
	return run, true
}

// undisturbedSince returns when a CronJob was last changed or resumed, or a server has last come back.
// The schedule says nothing about the runs before that.
func undisturbedSince(e observe.Evidence, cron *batchv1.CronJob) (since time.Time) {
	for _, entry := range cron.ManagedFields {
		if entry.Subresource == "" && entry.Time != nil {
			since = later(since, entry.Time.Time)
		}
	}
	for i := range e.Cluster.Nodes {
		n := &e.Cluster.Nodes[i]
		if c := nodefacts.Readiness(n); c != nil && objects.IsServer(n) {
			since = later(since, c.LastTransitionTime.Time)
		}
	}
	return since
}

// oldestRun returns the oldest active Job of a CronJob, or nil. It hangs if it has taken twice as long as
// each one that has succeeded: some CronJobs skip runs by design.
func oldestRun(e observe.Evidence, cron *batchv1.CronJob) (oldest *batchv1.Job, hangs bool) {
	var usual time.Duration
	for i := range e.Cluster.Jobs {
		job := &e.Cluster.Jobs[i]
		switch {
		case job.Namespace != cron.Namespace, objects.ControllerOf(job).UID != cron.UID:
		case job.Status.CompletionTime != nil:
			usual = max(usual, job.Status.CompletionTime.Sub(job.CreationTimestamp.Time))
		case !slices.ContainsFunc(cron.Status.Active, func(r corev1.ObjectReference) bool { return r.Name == job.Name }):
		case oldest == nil, job.CreationTimestamp.Before(&oldest.CreationTimestamp):
			oldest = job
		}
	}
	if usual == 0 && cron.Status.LastSuccessfulTime != nil { // its finished Jobs were deleted
		usual = longBlock / 2
	}
	return oldest, oldest != nil && e.Now.Sub(oldest.CreationTimestamp.Time) > 2*usual
}

func describeRun(e observe.Evidence, job *batchv1.Job) string {
	return "Job " + job.Name + " has not finished after " + duration.HumanDuration(e.Now.Sub(job.CreationTimestamp.Time))
}

func endRun(job *batchv1.Job) []string {
	return []string{
		suggest.Deleting("to end the Job, and delete it with its pods", suggest.Kubectl(job, "delete", "job", job.Name)),
		"to end runs that hang, set activeDeadlineSeconds in the jobTemplate",
	}
}

func whyNotStarted(e observe.Evidence, cron *batchv1.CronJob) string {
	if message := observe.NewestEvent(e, "CronJob", cron, func(v *corev1.Event) bool { return v.Reason == failedCreate }); message != "" {
		return message
	}
	if deadline := cron.Spec.StartingDeadlineSeconds; deadline != nil {
		return fmt.Sprintf("they were not started within its startingDeadlineSeconds of %d", *deadline)
	}
	return "its controller has not created their Jobs"
}
