package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestRejectedVisitorsAreOnlyNoted(t *testing.T) {
	t.Parallel()
	e := healthy()
	addSite(&e)
	e.Traffic.Outcomes = routing.RecentOutcomes{"Ingress/shop/web": {Rejected: routing.Rejections{Count: 9, Status: 404}}}
	e.Traffic.Errors = routing.RecentErrors{"Ingress/shop/web": {routing.BodyTooLarge: 2}}
	r := Diagnose(e)
	if text := printed(t, r); r.Concerns != "" || !inOrder(text, []string{"size limit", "9 requests in a row with the status 404", "no problems found"}) {
		t.Errorf("want two notes and no concern, got:\n%s", text)
	}
}

func TestMountThatFailsIsNamed(t *testing.T) {
	t.Parallel()
	for outer, want := range map[string]string{"/etc/app": "inside the read-only volume a", "/etc/ap": "needs a subPath"} {
		p := waitingPod("web", "RunContainerError", `error mounting "/x" to rootfs at "/etc/app/b": not a directory`)
		p.Spec = decoded[corev1.PodSpec](t, `{nodeName: main, volumes: [{name: a, configMap: {}}],
 containers: [{name: c, volumeMounts: [{name: a, mountPath: `+outer+`}, {name: b, mountPath: /etc/app/b}]}]}`)
		fault{func(e *observe.Evidence) { e.Cluster.Pods = []corev1.Pod{p} }, issue.Problem, []string{"volume b cannot", want}}.check(t, outer)
	}
}

func TestRunsOfACronJobAreOneFinding(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.CronJobs = []batchv1.CronJob{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "dump", UID: "cron"}}}
	for i := range 3 {
		name := fmt.Sprint("dump-", i)
		addJob(&e, name, time.Minute, "", "cron")
		e.Cluster.Jobs[i].OwnerReferences = []metav1.OwnerReference{{Kind: "CronJob", Name: "dump", UID: "cron", Controller: new(true)}}
		p := waitingPod(name+"-x", "CrashLoopBackOff", "")
		p.OwnerReferences = []metav1.OwnerReference{{Kind: "Job", Name: name, Controller: new(true)}}
		e.Cluster.Pods = append(e.Cluster.Pods, p)
	}
	if got := issue.Group(workloads.Check(e)); !strings.Contains(got[0].Text, "and 2 more like this") {
		t.Errorf("got %+v", got)
	}
}

func TestURLsAreSuspects(t *testing.T) {
	t.Parallel()
	e := healthy()
	addApplication(&e, "db", 1)
	for value, want := range map[string]string{
		"postgres://me:secret@pg/shop": "URL points to pg, but the namespace shop has no Service pg",
		"jdbc:mysql://db:81/shop":      "URL points to db:81, but that Service has no port 81",
		"postgres://me:12/34@db/shop":  "",
		"http://localhost:3000":        "",
		"s3://bucket":                  "",
	} {
		p := readyPod("shop", "web", "ReplicaSet", "web")
		p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "URL", Value: value}}
		var got string
		for _, s := range workloads.Suspects(e, &p) {
			got += s.Text
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}

func TestAddressThatAReadyPodSurvivesIsNoCause(t *testing.T) {
	t.Parallel()
	const fault = "SMTP_HOST is mail, but the namespace shop has no Service mail"
	e := healthy()
	a := addApplication(&e, "web", 2)
	env := []corev1.EnvVar{{Name: "SMTP_HOST", Value: "mail"}}
	failing := a.pod(1)
	failing.Spec.Containers[0].Env = env
	failing.Status.Conditions = nil
	explain := func() issue.Issue {
		return issue.Explain([]issue.Issue{{Cause: "it exited", Suspects: workloads.Suspects(e, failing)}})[0]
	}
	a.pod(0).Spec.Containers = []corev1.Container{{Name: "web"}}
	if f := explain(); f.Cause != "it may fail because "+fault {
		t.Errorf("only the failing pod has the address, but the cause is %q", f.Cause)
	}
	a.pod(0).Spec.Containers[0].Env = env
	if f := explain(); f.Cause != "it exited" || !slices.Contains(f.Details, fault) {
		t.Errorf("got the cause %q and the details %q", f.Cause, f.Details)
	}
}

func TestSiteWhoseHomePageHasJustFailedIsNotReady(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seen routing.Outcomes
		want issue.State
	}{
		"the first request":   {routing.Outcomes{Requests: 1, Failed: 1, Status: 500, HomeFails: true}, issue.Degraded},
		"beside static files": {routing.Outcomes{Requests: 32, Failed: 9, Status: 499, Working: 5, HomeFails: true}, issue.Degraded},
		"before its new pod":  {routing.Outcomes{Requests: 1, Failed: 1, Status: 500, SinceFailure: 2 * time.Minute, HomeFails: true}, issue.Ready},
		"another page":        {routing.Outcomes{Requests: 1, Failed: 1, Status: 500}, issue.Ready},
	} {
		e := healthy()
		addSite(&e)
		e.Cluster.Pods[0].Status.Conditions[0].LastTransitionTime = ago(time.Minute)
		e.Traffic.Outcomes = routing.RecentOutcomes{"Ingress/shop/web": c.seen}
		if got := sitesOf(e)[0]; got.State != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
		if surveyOf(e).Has(issue.SiteDown) {
			t.Errorf("%s: one visitor has caused an alert", name)
		}
	}
}

func TestSidecarDoesNotHideAFailedJob(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration][]string{time.Second: nil, time.Hour: {"job-failed Job/shop/dump warning"}} {
		e := healthy()
		addJob(&e, "dump", time.Hour, "", "")
		p := readyPod("shop", "dump-x", "Job", "dump")
		p.Spec.RestartPolicy = corev1.RestartPolicyNever
		p.Status.ContainerStatuses = decoded[[]corev1.ContainerStatus](t, "[{name: c, state: {terminated: {exitCode: 1}}}, {name: proxy, ready: true, state: {running: {}}}]")
		p.Status.ContainerStatuses[0].State.Terminated.FinishedAt = ago(age)
		e.Cluster.Pods = []corev1.Pod{p}
		checkSurveyed(t, surveyOf(e).Problems, want...)
	}
}

func TestFailedRequestsShowTheLogOfTheDatabase(t *testing.T) {
	t.Parallel()
	for failed, level := range map[int]issue.Level{10: issue.Note, 32: issue.Problem} {
		e := healthy()
		addApplication(&e, "db", 1)
		addApplication(&e, "web", 1)
		e.Cluster.Pods[len(e.Cluster.Pods)-1].Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB_HOST", Value: "db"}}
		e.Traffic.Outcomes["Ingress/shop/web"] = routing.Outcomes{Requests: 32, Failed: failed, Status: 500}
		got := issue.Group(sites.Check(e))
		if len(got) != 1 || got[0].Level != level || !inOrder(fmt.Sprint(got[0].LogSources), []string{"web-0", "db-0"}) {
			t.Errorf("%d failures: want a %s with both logs, got %+v", failed, level, got)
		}
	}
	if got := lastLines("8:55:33 44 [Warning] denied\n8:55:39 45 [Warning] denied\n"); len(got) != 1 {
		t.Errorf("lines that differ in the connection are repeated: %q", got)
	}
}

func TestClaimWithoutAVolumeToBindIsNamed(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		p := pendingPod("web", "0/1 nodes are available: 1 node(s) didn't find available persistent volumes to bind.")
		p.Spec.Volumes = decoded[[]corev1.Volume](t, "[{persistentVolumeClaim: {claimName: data}}]")
		e.Cluster.Pods = []corev1.Pod{p}
		e.Cluster.Claims = decoded[[]corev1.PersistentVolumeClaim](t, "[{metadata: {namespace: shop, name: data}, status: {phase: Pending}}]")
	}, issue.Problem, []string{"is Pending", "PersistentVolumeClaim data is not bound"}}.check(t, "no volume")
}
