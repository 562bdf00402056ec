package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
)

// oldJob is the time after which a failed Job is only a warning.
const oldJob = 24 * time.Hour

// workload is a Deployment, a StatefulSet or a DaemonSet.
type workload struct {
	*metav1.ObjectMeta
	kind                   string
	podLabels              map[string]string
	wanted, created, ready int32
	failure                string // why it cannot create pods, if it says so
}

func (w workload) String() string { return w.kind + " " + w.Namespace + "/" + w.Name }

func workloadsOf(c objects.Cluster) (list []workload) {
	for i := range c.Deployments {
		o, failure := &c.Deployments[i], ""
		for _, condition := range o.Status.Conditions {
			if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
				failure = condition.Message
			}
		}
		list = append(list, workload{&o.ObjectMeta, "Deployment", o.Spec.Template.Labels, ptr.Deref(o.Spec.Replicas, 1), o.Status.Replicas, o.Status.AvailableReplicas, failure})
	}
	for i := range c.StatefulSets {
		o := &c.StatefulSets[i]
		list = append(list, workload{&o.ObjectMeta, "StatefulSet", o.Spec.Template.Labels, ptr.Deref(o.Spec.Replicas, 1), o.Status.Replicas, o.Status.AvailableReplicas, ""})
	}
	for i := range c.DaemonSets {
		o := &c.DaemonSets[i]
		list = append(list, workload{&o.ObjectMeta, "DaemonSet", o.Spec.Template.Labels, o.Status.DesiredNumberScheduled, o.Status.CurrentNumberScheduled, o.Status.NumberAvailable, ""})
	}
	return list
}

// checkWorkloads reports what no pod shows: pods that do not exist, and Jobs that have failed.
func checkWorkloads(e Evidence, g *groups) {
	for _, w := range workloadsOf(e.Cluster) {
		reported := slices.ContainsFunc(g.keys, func(key string) bool {
			return strings.HasPrefix(key, w.Namespace+"/"+w.Name+"-") || strings.HasPrefix(key, w.Namespace+"/"+w.Name+" ")
		})
		look := describe(strings.ToLower(w.kind), w)
		switch {
		case reported, !overdueObject(e, w):
		case w.failure != "":
			g.add(w.String(), problem(subjectPods, w.String()+" cannot create pods", w.failure, look))
		case w.ready < w.wanted && w.ready == w.created:
			g.add(w.String(), warning(subjectPods, fmt.Sprintf("%s has %d of %d pods", w, w.created, w.wanted), "its controller has not created the others", look))
		}
	}
	for i := range e.Cluster.Jobs {
		job := &e.Cluster.Jobs[i]
		if c := jobFailure(job, e.Cluster.CronJobs); c != nil {
			f := problem(subjectPods, "Job "+job.Namespace+"/"+job.Name+" has failed", cmp.Or(c.Message, c.Reason),
				kubectl(job, "logs", "-l", batchv1.JobNameLabel+"="+job.Name), deleting("to delete the Job with the logs of its pods", kubectl(job, "delete", "job", job.Name)))
			if e.Now.Sub(c.LastTransitionTime.Time) > oldJob {
				f.Level = Warning
			}
			g.add(fmt.Sprint("Job ", job.Namespace, "/", cmp.Or(controllerOf(job).Name, job.Name), " ", f.Level), f)
		}
	}
}

// jobFailure returns why a Job has failed. It returns nil if it has not, or if its CronJob has succeeded since.
func jobFailure(job *batchv1.Job, cronJobs []batchv1.CronJob) *batchv1.JobCondition {
	succeededSince := func(cron batchv1.CronJob) bool {
		return cron.UID == controllerOf(job).UID && job.CreationTimestamp.Before(cron.Status.LastSuccessfulTime)
	}
	for _, c := range job.Status.Conditions {
		if c.Type == batchv1.JobFailed && c.Status == corev1.ConditionTrue && !slices.ContainsFunc(cronJobs, succeededSince) {
			return &c
		}
	}
	return nil
}
