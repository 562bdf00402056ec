package workloads

import (
	"cmp"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

// oldJob is the time after which a failed Job is only a warning.
const oldJob = 24 * time.Hour

// runFailure is why a Job has not done its work. Its finding is empty if one about its pod says it.
type runFailure struct {
	job     *batchv1.Job
	cause   string
	finding issue.Issue
}

// judgeJobs returns an issue for each Job that fails, or for its CronJob if it has one.
func judgeJobs(e observe.Evidence) (list []issue.Issue) {
	crons := map[types.UID]*batchv1.CronJob{}
	for i := range e.Cluster.CronJobs {
		crons[e.Cluster.CronJobs[i].UID] = &e.Cluster.CronJobs[i]
	}
	newest := map[types.UID]runFailure{}
	pods := newestPodsOfJobs(e)
	for i := range e.Cluster.Jobs {
		job := &e.Cluster.Jobs[i]
		run, failed := checkJob(e, job, pods[job.Namespace+"/"+job.Name])
		cron := crons[objects.ControllerOf(job).UID]
		switch {
		case !failed:
		case cron == nil:
			list = append(list, failedRun("Job", job, issue.JobFailed, run))
		case job.CreationTimestamp.Before(cron.Status.LastSuccessfulTime):
		case newest[cron.UID].job == nil, newest[cron.UID].job.CreationTimestamp.Before(&job.CreationTimestamp):
			newest[cron.UID] = run
		}
	}
	for i := range e.Cluster.CronJobs {
		cron := &e.Cluster.CronJobs[i]
		run, failed := newest[cron.UID]
		if !failed {
			run, failed = checkLastRun(e, cron)
		}
		if !failed {
			run, failed = checkSchedule(e, cron, pods)
		}
		if failed {
			list = append(list, failedRun("CronJob", cron, issue.CronJobFailing, run))
		}
	}
	return list
}

func failedRun(kind string, o metav1.Object, code health.Code, run runFailure) issue.Issue {
	f := run.finding.On(issue.Workload, objects.NameOf(kind, o))
	if job := run.job; job != nil {
		f.Silenced = objects.Silenced(job) || objects.Silenced(&job.Spec.Template)
	}
	if cron, ok := o.(*batchv1.CronJob); ok {
		f.Silenced = f.Silenced || objects.Silenced(&cron.Spec.JobTemplate.Spec.Template)
	}
	return f.Raise(code, health.Warning, run.cause, "kelp doctor").Makes(issue.Failing, "")
}

func newestPodsOfJobs(e observe.Evidence) map[string]*corev1.Pod {
	newest := map[string]*corev1.Pod{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if objects.ControllerOf(p).Kind != "Job" {
			continue
		}
		job := p.Namespace + "/" + objects.ControllerOf(p).Name
		if newest[job] == nil || newest[job].CreationTimestamp.Before(&p.CreationTimestamp) {
			newest[job] = p
		}
	}
	return newest
}

// checkJob reports a Job that has failed for good, or whose pod cannot start or end: that one would wait
// for ever. The pod can be nil.
func checkJob(e observe.Evidence, job *batchv1.Job, pod *corev1.Pod) (run runFailure, failed bool) {
	run.job = job
	name := "Job " + job.Namespace + "/" + job.Name
	for _, c := range job.Status.Conditions {
		if c.Type != batchv1.JobFailed || c.Status != corev1.ConditionTrue {
			continue
		}
		run.cause = name + " has failed: " + c.Reason
		run.finding = issue.NewProblem(issue.SubjectPods, name+" has failed", cmp.Or(c.Message, c.Reason),
			logsOfJob(e, job, pod), suggest.Deleting("to delete the Job with its pods", suggest.Kubectl(job, "delete", "job", job.Name)))
		if pod == nil {
			run.finding = withKeptLogs(e, run.finding, podlogs.Job, job, job.CreationTimestamp.Time)
		} else {
			run.finding = run.finding.WithLogsOf(pod)
			if cause := whyKilled(e, pod); cause != "" {
				run.finding.Cause += "; " + cause
			} else {
				run.finding.Suspects = Suspects(e, pod)
			}
		}
		if e.Now.Sub(c.LastTransitionTime.Time) > oldJob {
			run.finding.Level = issue.Warning
		}
		return run, true
	}
	if pod == nil {
		return run, false
	}
	f, kind := checkPod(e, pod)
	if pod.Status.Phase != corev1.PodPending && kind != leftRunning {
		return run, false
	}
	run.cause = name + " cannot run: " + f.Text
	return run, f.Level == issue.Problem
}

func withKeptLogs(e observe.Evidence, f issue.Issue, kind string, o metav1.Object, since time.Time) issue.Issue {
	if e.Config.PodLogs.Disable {
		return f
	}
	return f.WithKeptLogs(podlogs.Query{Namespace: o.GetNamespace(), Kind: kind, Name: o.GetName(), Since: since})
}

func keptLogsOf(kind string, o metav1.Object) string {
	return suggest.Command("kelp", "pod-logs", "-n", o.GetNamespace(), kind+"/"+o.GetName())
}

func logsOfJob(e observe.Evidence, job *batchv1.Job, pod *corev1.Pod) string {
	if pod == nil && !e.Config.PodLogs.Disable {
		return keptLogsOf(podlogs.Job, job)
	}
	if pod == nil && job.Spec.Template.Spec.RestartPolicy == corev1.RestartPolicyOnFailure {
		return "Kubernetes has deleted its pod with the log; restartPolicy: Never keeps it"
	}
	return suggest.Kubectl(job, "logs", "-l", batchv1.JobNameLabel+"="+job.Name)
}

// checkLastRun reports a CronJob whose last run has not succeeded, and whose Job is gone.
func checkLastRun(e observe.Evidence, cron *batchv1.CronJob) (run runFailure, failed bool) {
	status := cron.Status
	keepsNone := ptr.Deref(cron.Spec.FailedJobsHistoryLimit, 1) == 0 || cron.Spec.JobTemplate.Spec.TTLSecondsAfterFinished != nil
	if !keepsNone || ptr.Deref(cron.Spec.Suspend, false) || status.LastScheduleTime == nil || len(status.Active) > 0 {
		return run, false // a user who deletes a failed Job has seen it
	}
	if status.LastSuccessfulTime != nil && !status.LastSuccessfulTime.Before(status.LastScheduleTime) {
		return run, false
	}
	run.cause = "the last run of CronJob " + cron.Namespace + "/" + cron.Name + " has not succeeded"
	look := keptLogsOf(podlogs.CronJob, cron)
	if e.Config.PodLogs.Disable {
		look = suggest.Describe("cronjob", cron)
	}
	run.finding = issue.NewWarning(issue.SubjectPods, run.cause, "Kubernetes has deleted its Job", look)
	run.finding = withKeptLogs(e, run.finding, podlogs.CronJob, cron, status.LastScheduleTime.Time)
	return run, true
}
