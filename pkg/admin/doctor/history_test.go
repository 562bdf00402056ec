package doctor

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// story is something that happens to a healthy application.
type story struct {
	change func(application)
	want   string // a part of the findings, or "" for none
	alert  health.Code
}

func checkStories(t *testing.T, stories map[string]story) {
	t.Helper()
	for name, s := range stories {
		e := healthy()
		s.change(addApplication(&e, "web", 1))
		var got string
		for _, f := range issue.Group(judge.Of(e).Issues) {
			if f.NeedsAttention() {
				got += fmt.Sprintln(f.Line(), f.Next)
			}
		}
		if !strings.Contains(got, s.want) || (got == "") != (s.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, s.want)
		}
		var alert health.Code
		for _, p := range surveyOf(e).Problems {
			alert += p.Code
		}
		if alert != s.alert {
			t.Errorf("%s: got the alert %q, want %q", name, alert, s.alert)
		}
	}
}

// podEvents adds an event for each age in minutes. Those of former pods each have another UID.
func podEvents(reason string, former bool, ages ...time.Duration) func(application) {
	return func(a application) {
		for i, age := range ages {
			v := corev1.Event{Reason: reason, Message: "as it is", LastTimestamp: ago(age * time.Minute)}
			v.Namespace = "shop"
			v.InvolvedObject = corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: "web-0"}
			if former {
				v.InvolvedObject.UID = types.UID(strconv.Itoa(i))
			}
			a.e.Cluster.Events = append(a.e.Cluster.Events, v)
		}
	}
}

// restartedAfter lets a run of 20 minutes end 15 minutes ago.
func restartedAfter(reason string, status int32, sandboxAge time.Duration, limit string) func(application) {
	return func(a application) {
		p := a.pod(0)
		p.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(limit)}
		p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: corev1.PodReadyToStartContainers, LastTransitionTime: ago(sandboxAge)})
		s := &p.Status.ContainerStatuses[0]
		s.RestartCount = 4
		s.State.Running = &corev1.ContainerStateRunning{StartedAt: ago(15 * time.Minute)}
		s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: reason, ExitCode: status, StartedAt: ago(35 * time.Minute), FinishedAt: ago(15 * time.Minute)}
	}
}

// runsEachMinute adds a CronJob with an active Job, and with one that has succeeded after the usual time.
func runsEachMinute(policy batchv1.ConcurrencyPolicy, active, usual time.Duration) func(application) {
	return func(a application) {
		cron := addCronJob(a.e, active, time.Hour-usual)
		cron.Spec = batchv1.CronJobSpec{Schedule: "* * * * *", ConcurrencyPolicy: policy}
		cron.Status.Active = []corev1.ObjectReference{{Name: "dump-2"}}
		addJob(a.e, "dump-1", time.Hour, batchv1.JobComplete, "cron")
		a.e.Cluster.Jobs[0].Status.CompletionTime = cron.Status.LastSuccessfulTime
		addJob(a.e, "dump-2", active, "", "cron")
	}
}

func brokenStatefulPod(revision string, partition int32) func(application) {
	return func(a application) {
		p := readyPod("shop", "db-0", "StatefulSet", "db")
		p.Labels = map[string]string{appsv1.StatefulSetRevisionLabel: revision}
		p.Status.Conditions = nil
		p.Status.ContainerStatuses[0].State.Waiting = &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "not found"}
		set := appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}, Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}
		set.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: &partition}
		a.e.Cluster.Pods = append(a.e.Cluster.Pods, p)
		a.e.Cluster.StatefulSets = append(a.e.Cluster.StatefulSets, set)
	}
}

func TestMemoryLimitIsBlamedOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	beside := func(limit string) func(application) {
		return func(a application) {
			for _, p := range a.e.Cluster.Pods {
				p.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(limit)}
			}
			restartedAfter("OOMKilled", 137, 35*time.Minute, "3Gi")(a)
		}
	}
	checkStories(t, map[string]story{
		"small neighbour": {beside("64Mi"), "[raise resources.limits.memory", ""},
		"large neighbour": {beside("3Gi"), "unless node main ran out", ""},
		"without a limit": {beside("0"), "unless node main ran out", ""},
	})
}

func TestWorkloadIsJudgedByItsHistory(t *testing.T) {
	t.Parallel()
	checkStories(t, map[string]story{
		"unknown event":           {podEvents("Odd", false, 5, 3, 1), "Deployment shop/web keeps getting the event Odd (3 times in 5m, last 60s ago): as it is", ""},
		"burst of events":         {podEvents("Odd", false, 1, 1, 1), "", ""},
		"events have ended":       {podEvents("Odd", false, 25, 23, 21), "", ""},
		"events of a namesake":    {podEvents("Odd", true, 5, 3, 1), "", ""},
		"events of reboots":       {podEvents("FailedMount", false, 5, 3, 1), "", ""},
		"evictions":               {podEvents("Evicted", true, 30, 20, 10), "Evicted: as it is", issue.WorkloadUnstable},
		"one eviction":            {podEvents("Evicted", true, 1), "", ""},
		"rare crashes":            {restartedAfter("Error", 1, time.Hour, "0"), "4 times in all", issue.WorkloadUnstable},
		"reboots":                 {restartedAfter("Error", 143, 15*time.Minute, "0"), "", ""},
		"one crash after reboots": {restartedAfter("Error", 1, 35*time.Minute, "0"), "", ""},
		"worker that ends":        {restartedAfter("Completed", 0, time.Hour, "0"), "", ""},
		"memory limit":            {restartedAfter("OOMKilled", 137, time.Hour, "64Mi"), "than its limit of 64Mi", issue.WorkloadUnstable},
		"memory of the node":      {restartedAfter("OOMKilled", 137, 35*time.Minute, "0"), "node main ran out of memory", ""},
		"Job hangs":               {runsEachMinute(batchv1.ForbidConcurrent, 5*time.Minute, time.Second), "skips its runs: Job dump-2", issue.CronJobFailing},
		"Job is always slow":      {runsEachMinute(batchv1.ForbidConcurrent, 5*time.Minute, 4*time.Minute), "", ""},
		"one skipped run":         {runsEachMinute(batchv1.ForbidConcurrent, 2*time.Minute, time.Second), "", ""},
		"runs are replaced":       {runsEachMinute(batchv1.ReplaceConcurrent, time.Second, time.Second), "is Replace", issue.CronJobFailing},
		"runs do not start":       {runsEachMinute(batchv1.AllowConcurrent, 5*time.Minute, time.Second), "not created their Jobs", issue.CronJobFailing},
		"outdated pod":            {brokenStatefulPod("old", 0), "delete pod db-0", issue.WorkloadDown},
		"current pod":             {brokenStatefulPod("new", 0), "correct its name", issue.WorkloadDown},
		"pod below the partition": {brokenStatefulPod("old", 1), "correct its name", issue.WorkloadDown},
	})
}

func TestSlowCronJobIsHealthy(t *testing.T) {
	t.Parallel()
	slow := runsEachMinute(batchv1.ForbidConcurrent, 5*time.Minute, 4*time.Minute)
	withoutHistory := func(a application) {
		slow(a)
		a.e.Cluster.Jobs = a.e.Cluster.Jobs[1:]
	}
	betweenRuns := func(a application) {
		slow(a)
		a.e.Cluster.Jobs = nil
		a.e.Cluster.CronJobs[0].Status.Active = nil
		a.e.Cluster.CronJobs[0].Status.LastSuccessfulTime = new(ago(time.Second))
	}
	checkStories(t, map[string]story{"without history": {withoutHistory, "", ""}, "between runs": {betweenRuns, "", ""}})
}

func TestSiteIsJudgedAsVisitorsSeeIt(t *testing.T) {
	t.Parallel()
	ends := func(status int) func(application) {
		return func(a application) { a.answer(routing.Outcomes{Requests: 9, Failed: 9, Broken: 1, Status: status}) }
	}
	shadowed := func(same bool) func(application) {
		return func(a application) {
			winner := &routing.Route{Kind: "Ingress", Namespace: "old", Name: "web"}
			a.e.Cluster.Websites[0].Shadows = []table.Shadow{{Winner: winner, Host: "a.test", Path: "/", SameBackends: same}}
		}
	}
	portTaken := func(a application) {
		s := corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: routing.Namespace, Name: "gateway"}}
		s.Spec.Type = corev1.ServiceTypeLoadBalancer
		s.Status.Conditions = []metav1.Condition{{Type: corev1.LoadBalancerPortsError, Status: "True", Message: "nginx has port 80"}}
		a.e.Cluster.Services = append(a.e.Cluster.Services, s)
		a.e.Cluster.Websites[0].Kind = "IngressRoute"
	}
	checkStories(t, map[string]story{
		"hangs":       {ends(routing.StatusUnanswered), "does not answer", issue.SiteDown},
		"loops":       {ends(http.StatusFound), "X-Forwarded-Proto", issue.SiteDown},
		"shadowed":    {shadowed(false), "Ingress old/web takes the requests for a.test/", issue.SiteDown},
		"duplicate":   {shadowed(true), "without effect", ""},
		"port taken":  {portTaken, "nginx has port 80", issue.SiteDown},
		"no listener": {func(a application) { a.e.Cluster.Websites[0].NoListener = true }, "none of its listeners", issue.SiteDown},
	})
}

func TestFailedDeletionOfChartIsNoFailedInstallation(t *testing.T) {
	t.Parallel()
	var chart apis.HelmChart
	chart.DeletionTimestamp = new(ago(time.Minute))
	chart.Status.Conditions = []metav1.Condition{{Type: apis.ChartFailed, Status: "True"}}
	add := func(e *observe.Evidence) { e.Cluster.Charts = []apis.HelmChart{chart} }
	fault{add, issue.Problem, []string{"cannot be deleted"}}.check(t, "deleted chart")
}

func TestLaterHostPortIsReported(t *testing.T) {
	t.Parallel()
	at := func(hostIP string, addresses ...string) func(application) {
		return func(a application) {
			s := corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: routing.Namespace, Name: "gateway"}}
			s.Spec.Ports = []corev1.ServicePort{{Port: 80}}
			for _, ip := range addresses {
				s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: ip})
			}
			a.e.Cluster.Services = append(a.e.Cluster.Services, s)
			a.pod(0).Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: 80, HostIP: hostIP}}
		}
	}
	checkStories(t, map[string]story{
		"all addresses": {at("", "10.0.0.9"), "shop/web-0 has the hostPort 80", issue.SiteDown},
		"one address":   {at("", "10.0.0.9", "10.0.0.8"), "hostPort 80", ""},
		"another node":  {at("", "10.0.0.8"), "", ""},
		"loopback":      {at("127.0.0.1", "10.0.0.9"), "", ""},
	})
}
