package doctor

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// application is a Deployment with a site, whose parts the tests change.
type application struct {
	e    *observe.Evidence
	name string
}

// addApplication adds a Deployment with ready pods, its Service and its site.
func addApplication(e *observe.Evidence, name string, replicas int32) application {
	c := &e.Cluster
	if len(observe.ReadyGateways(*c)) == 0 {
		c.Pods = append(c.Pods, readyPod(routing.Namespace, "gateway-a", "DaemonSet", "gateway"))
		c.Namespaces = []corev1.Namespace{{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}}
		e.Traffic = observe.Traffic{Asked: 1, Outcomes: routing.RecentOutcomes{}, Refused: map[objects.Endpoint]bool{}}
	}
	meta := metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: ago(time.Hour)}
	d := appsv1.Deployment{ObjectMeta: meta, Status: appsv1.DeploymentStatus{Replicas: replicas, UpdatedReplicas: replicas, AvailableReplicas: replicas}}
	d.Spec.Replicas = &replicas
	d.Spec.Template.Labels = map[string]string{"app": name}
	backend := objects.Backend{Namespace: "shop", Service: name}
	for i := range replicas {
		p := readyPod("shop", fmt.Sprint(name, "-", i), "ReplicaSet", name+"-abc")
		p.Labels = map[string]string{"app": name, appsv1.DefaultDeploymentUniqueLabelKey: "abc"}
		c.Pods = append(c.Pods, p)
		backend.Endpoints = append(backend.Endpoints, objects.Endpoint{Pod: p.Name, Port: 80, Ready: true})
	}
	c.Deployments = append(c.Deployments, d)
	c.Services = append(c.Services, corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: d.Spec.Template.Labels, Ports: []corev1.ServicePort{{Port: 80}}}})
	c.Websites = append(c.Websites, objects.Website{Report: routing.Report{Kind: "Ingress", Namespace: "shop", Name: name}, Backends: []objects.Backend{backend}})
	return application{e, name}
}

func readyPod(namespace, name, kind, controller string) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: name, CreationTimestamp: ago(time.Hour), OwnerReferences: []metav1.OwnerReference{{Kind: kind, Name: controller, Controller: new(true)}},
		},
		Spec: corev1.PodSpec{NodeName: "main", Containers: []corev1.Container{{Name: "c"}}},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: "True", LastTransitionTime: ago(time.Hour)}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "c", Ready: true}},
		},
	}
}

func (a application) deployment() *appsv1.Deployment {
	list := a.e.Cluster.Deployments
	return &list[slices.IndexFunc(list, func(d appsv1.Deployment) bool { return d.Name == a.name })]
}

func (a application) pod(i int) *corev1.Pod {
	list := a.e.Cluster.Pods
	return &list[slices.IndexFunc(list, func(p corev1.Pod) bool { return p.Name == fmt.Sprint(a.name, "-", i) })]
}

func (a application) endpoints() []objects.Endpoint {
	list := a.e.Cluster.Websites
	return list[slices.IndexFunc(list, func(w objects.Website) bool { return w.Name == a.name })].Backends[0].Endpoints
}

// stop gives a pod a status in which it is not ready.
func (a application) stop(i int, status corev1.PodStatus) {
	a.pod(i).Status = status
	a.endpoints()[i].Ready = false
	a.deployment().Status.AvailableReplicas--
}

func (a application) crash(i int) { a.stop(i, waitingPod("", "CrashLoopBackOff", "").Status) }

// start makes a pod one that has waited for its image for some time.
func (a application) start(i int, age time.Duration) {
	a.stop(i, corev1.PodStatus{Phase: corev1.PodPending})
	a.pod(i).CreationTimestamp = ago(age)
}

func (a application) rollOut() { a.deployment().Status.UpdatedReplicas-- }

func (a application) answer(o routing.Outcomes) { a.e.Traffic.Outcomes["Ingress/shop/"+a.name] = o }

var allFail = routing.Outcomes{Requests: 30, Failed: 30, Status: 500, SinceFailure: time.Minute, NeverWorked: 1}

// addJob adds a Job with a condition, which can be empty.
func addJob(e *observe.Evidence, name string, age time.Duration, condition batchv1.JobConditionType, cron types.UID) {
	job := batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: ago(age)}}
	job.Status.Conditions = []batchv1.JobCondition{{Type: condition, Status: "True", LastTransitionTime: ago(age)}}
	if cron != "" {
		job.OwnerReferences = []metav1.OwnerReference{{UID: cron, Controller: new(true)}}
	}
	e.Cluster.Jobs = append(e.Cluster.Jobs, job)
}

func addCronJob(e *observe.Evidence, scheduled, succeeded time.Duration) *batchv1.CronJob {
	e.Cluster.CronJobs = []batchv1.CronJob{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "dump", UID: "cron"},
		Status:     batchv1.CronJobStatus{LastScheduleTime: new(ago(scheduled)), LastSuccessfulTime: new(ago(succeeded))},
	}}
	return &e.Cluster.CronJobs[0]
}

func TestAlertsAboutApplications(t *testing.T) {
	t.Parallel()
	const (
		siteDown = "site-down Ingress/shop/web error"
		noPods   = "site-down Ingress/shop/web warning"
		down     = "workload-down Deployment/shop/web warning"
		stuck    = "rollout-stuck Deployment/shop/web warning"
		cronJob  = "cronjob-failing CronJob/shop/dump warning"
	)
	silence := map[string]string{objects.AlertsAnnotation: "false"}
	for name, c := range map[string]struct {
		change func(application)
		want   []string
	}{
		"healthy":              {func(application) {}, nil},
		"all pods crash":       {func(a application) { a.crash(0); a.crash(1) }, []string{noPods, down}},
		"one pod crashes":      {func(a application) { a.crash(0) }, nil},
		"normal rollout":       {func(a application) { a.rollOut(); a.start(0, 3*time.Minute) }, nil},
		"the new pod crashes":  {func(a application) { a.rollOut(); a.crash(0) }, []string{stuck}},
		"it never starts":      {func(a application) { a.rollOut(); a.start(0, time.Hour) }, []string{stuck}},
		"paused rollout":       {func(a application) { a.rollOut(); a.crash(0); a.deployment().Spec.Paused = true }, nil},
		"slow first start":     {func(a application) { a.start(0, 3*time.Minute); a.start(1, 3*time.Minute) }, []string{noPods}},
		"scaled to zero":       {func(a application) { a.crash(0); a.crash(1); a.deployment().Spec.Replicas = new(int32(0)) }, []string{noPods}},
		"silenced Deployment":  {func(a application) { a.crash(0); a.crash(1); a.deployment().Annotations = silence }, []string{noPods}},
		"silenced namespace":   {func(a application) { a.crash(0); a.crash(1); a.e.Cluster.Namespaces[0].Annotations = silence }, nil},
		"its node is silent":   {func(a application) { a.e.Failover.Silent = map[string]bool{"main": true} }, []string{"node-lost main error", "workload-down DaemonSet/kelp-gateway/gateway warning", down}},
		"it answers 500":       {func(a application) { a.answer(allFail) }, []string{siteDown}},
		"one path answers 500": {func(a application) { a.answer(allFail.Add(routing.Outcomes{Requests: 1, Working: 1, HasWorked: true})) }, nil},
		"500 before a new pod": {func(a application) {
			a.answer(allFail)
			a.pod(1).Status.Conditions[0].LastTransitionTime = ago(time.Second)
		}, nil},
		"wrong port": {func(a application) {
			a.e.Traffic.Refused[a.endpoints()[0]] = true
			a.e.Traffic.Refused[a.endpoints()[1]] = true
		}, []string{siteDown}},
		"failed Job":        {func(a application) { addJob(a.e, "once", time.Minute, batchv1.JobFailed, "") }, []string{"job-failed Job/shop/once warning"}},
		"Job after a retry": {func(a application) { addJob(a.e, "once", time.Minute, batchv1.JobComplete, "") }, nil},
		"CronJob that recovers": {func(a application) {
			addCronJob(a.e, time.Minute, time.Second)
			addJob(a.e, "dump-1", time.Hour, batchv1.JobFailed, "cron")
		}, nil},
		"CronJob that fails": {func(a application) {
			addCronJob(a.e, time.Minute, 9*time.Hour)
			addJob(a.e, "dump-1", time.Hour, batchv1.JobFailed, "cron")
			addJob(a.e, "dump-2", time.Minute, batchv1.JobFailed, "cron")
		}, []string{cronJob}},
		"CronJob without history": {func(a application) {
			addCronJob(a.e, time.Minute, time.Hour).Spec.FailedJobsHistoryLimit = new(int32(0))
		}, []string{cronJob}},
		"CronJob without its image": {func(a application) {
			addCronJob(a.e, time.Minute, time.Hour)
			addJob(a.e, "dump-1", time.Minute, "", "cron")
			p := readyPod("shop", "dump-1-a", "Job", "dump-1")
			p.Status = waitingPod("", "ImagePullBackOff", "").Status
			p.Status.Phase = corev1.PodPending
			a.e.Cluster.Pods = append(a.e.Cluster.Pods, p)
		}, []string{cronJob}},
		"pods cannot be listed": {func(a application) { a.crash(0); a.rollOut(); a.e.Cluster.Errs = map[string]string{"pods": "timeout"} }, []string{"check-failed cluster warning"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := healthy()
			c.change(addApplication(&e, "web", 2))
			checkSurveyed(t, surveyOf(e).Problems, c.want...)
		})
	}
}

// randomState returns a cluster whose applications, nodes and evidence have random faults.
func randomState(r *rand.Rand) observe.Evidence {
	e := healthy()
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("other"))
	for n := range 1 + r.IntN(3) {
		replicas := r.IntN(3)
		a := addApplication(&e, fmt.Sprint("app", n), int32(replicas))
		for i := range replicas {
			switch r.IntN(8) {
			case 0:
				a.crash(i)
			case 1:
				a.start(i, time.Duration(r.IntN(600))*time.Second)
			case 2:
				e.Traffic.Refused[a.endpoints()[i]] = true
			case 3:
				a.pod(i).Spec.NodeName = "other"
			}
		}
		switch r.IntN(8) {
		case 0:
			a.answer(allFail)
		case 1:
			a.rollOut()
		case 2:
			addJob(&e, a.name+"-job", time.Minute, batchv1.JobFailed, "")
		}
	}
	switch r.IntN(12) {
	case 0:
		e.Cluster.Nodes[1].Status.Conditions[0].Status = corev1.ConditionUnknown
	case 1:
		e.Failover.Silent = map[string]bool{"other": true}
	case 2:
		e.Traffic.Silent = 1
	case 3:
		lists := slices.DeleteFunc(slices.Concat(sites.Needs, workloads.Needs), func(s observe.Source) bool { return s == "traffic" })
		e.Cluster.Errs = map[string]string{string(lists[r.IntN(len(lists))]): "timeout"}
	case 4:
		e.Cluster.Pods[0].Status = waitingPod("", "CrashLoopBackOff", "").Status // of the gateway
	}
	return e
}

// surfaces are what the commands, the alerts and the metrics show of one state.
type surfaces struct {
	doctor Report
	status issue.Applications
	list   []sites.Site
	alerts survey
}

// mentions reports whether a warning or problem of the doctor names something.
func (s surfaces) mentions(name string) bool {
	return slices.ContainsFunc(withEffects(s.doctor), func(f issue.Issue) bool {
		bad := f.Level == issue.Warning || f.Level == issue.Problem
		return bad && strings.Contains(f.Text+strings.Join(f.Details, " "), name)
	})
}

func (s surfaces) alerted(code health.Code, name string) bool {
	return slices.ContainsFunc(s.alerts.Problems, func(p health.Problem) bool { return p.Code == code && strings.HasSuffix(p.Object, name) })
}

func (s surfaces) disagreements() (list []string) {
	expect := func(holds bool, format string, values ...any) {
		if !holds {
			list = append(list, fmt.Sprintf(format, values...))
		}
	}
	counted := s.status.Unknown == ""
	for _, site := range s.list {
		name := site.Namespace + "/" + site.Name
		expect(s.alerted(issue.SiteDown, name) == (site.State == issue.Failing), "the alerts differ about the site %s, which is %s", name, site.State)
		expect(!counted || slices.Contains(s.status.Sites.NotReady, name) == (site.State != issue.Ready), "status differs about the site %s, which is %s", name, site.State)
		expect(site.State != issue.Failing || s.mentions("Ingress "+name), "the doctor omits the failing site %s", name)
		expect(site.State != issue.Ready || !s.mentions("Ingress "+name), "the doctor blames the ready site %s", name)
		expect(site.State != issue.Unchecked || !s.alerts.Covers(issue.SiteDown), "the alert of the unchecked site %s can end", name)
	}
	failing := 0
	for _, p := range s.alerts.Problems {
		_, name, _ := strings.Cut(p.Object, "/")
		switch p.Code {
		case issue.WorkloadDown, issue.JobFailed, issue.RolloutStuck:
			expect(!counted || slices.Contains(s.status.Workloads.NotReady, name), "status omits %s %s", p.Code, name)
			expect(s.mentions(name), "the doctor omits %s %s", p.Code, name)
			expect(s.doctor.Count(issue.Problem) > 0, "the doctor exits with 0 despite %s %s", p.Code, name)
			if p.Code != issue.RolloutStuck {
				failing++
			}
		}
	}
	expect(!counted || failing == s.status.Workloads.Failing, "%d workloads fail in the alerts, and %d in status", failing, s.status.Workloads.Failing)
	expect(s.alerted(issue.NodeLost, "other") == s.mentions("node other "), "the alerts and the doctor differ about the node")
	incomplete := s.alerts.Has(issue.CheckFailed)
	expect(incomplete == (!counted || s.status.Sites.Unchecked > 0) || s.status.Sites.Failing > 0, "status and the alerts differ about what was checked")
	expect(!incomplete || !strings.Contains(s.doctor.Summary(), "no problems"), "the doctor finds no problems in what it has not seen")
	return list
}

func TestNoTwoSurfacesDisagree(t *testing.T) {
	t.Parallel()
	seen := map[health.Code]bool{}
	for seed := range uint64(1000) {
		e := randomState(rand.New(rand.NewPCG(seed, 0)))
		s := surfaces{doctor: Diagnose(e), status: *judge.Of(e).Applications, list: sitesOf(e), alerts: surveyOf(e)}
		if list := s.disagreements(); len(list) > 0 {
			var report strings.Builder
			_ = s.doctor.Print(&report) // a builder returns no errors
			t.Fatalf("seed %d: %s\n%s\n%+v\n%+v", seed, strings.Join(list, "\n"), &report, s.status, s.alerts)
		}
		for _, p := range s.alerts.Problems {
			seen[p.Code] = true
		}
	}
	if len(seen) < 6 {
		t.Errorf("the states had only the alerts %v", seen)
	}
}

func TestReplacedPodOfDeadNodeLeavesWorkloadReady(t *testing.T) {
	t.Parallel()
	e := healthy()
	a := addApplication(&e, "web", 1)
	old := a.pod(0).DeepCopy()
	old.Spec.NodeName = "dead"
	old.DeletionTimestamp = new(ago(time.Hour))
	e.Cluster.Pods = append(e.Cluster.Pods, *old)
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("dead"))
	e.Cluster.Nodes[1].Status.Conditions[0].Status = corev1.ConditionUnknown
	if got := judge.Of(e).Applications.Workloads; got.Total != 1 || len(got.NotReady) > 0 {
		t.Errorf("got %+v", got)
	}
}
