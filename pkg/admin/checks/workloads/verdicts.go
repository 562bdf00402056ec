package workloads

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// startPatience is how long a pod may pull its image or run an init container before its workload is down.
const startPatience = 5 * time.Minute

// Needs are the lists without which workloads cannot be judged.
var Needs = []observe.Source{"pods", "deployments", "statefulsets", "daemonsets", "jobs", "cronjobs"}

// Judged is the verdict about a workload, a Job or a CronJob.
type Judged struct {
	issue.Verdict
	// finding has what no finding about its pods says. Its level can be empty.
	finding issue.Issue
}

func newWorkloadVerdict(kind string, o metav1.Object) Judged {
	return Judged{Verdict: issue.Verdict{
		Category: issue.Workload, Kind: kind, Namespace: o.GetNamespace(), Name: o.GetName(), State: issue.Ready, Silenced: objects.Silenced(o),
	}}
}

// Judge returns a verdict for each workload that should run, and for each Job and CronJob that fails.
func Judge(e observe.Evidence) (list []Judged) {
	down := downNodes(e)
	lost := lostPods(e)
	for _, w := range workloadsWithPods(e) {
		if w.Wanted > 0 && w.DeletionTimestamp == nil {
			v := judgeWorkload(e, w, tallyPods(e, w, down))
			v.judgeHistory(e, w, lost[w.Namespace])
			list = append(list, v)
		}
	}
	list = append(list, judgeJobs(e)...)
	if e.Lacks(Needs...) {
		for i := range list {
			list[i].State = issue.Unchecked
			list[i].Findings = nil
			list[i].finding = issue.Issue{}
		}
	}
	return list
}

func downNodes(e observe.Evidence) map[string]bool {
	down := map[string]bool{}
	for i := range e.Cluster.Nodes {
		down[e.Cluster.Nodes[i].Name] = observe.IsDown(e, &e.Cluster.Nodes[i])
	}
	return down
}

// podTally is what the pods of a workload do.
type podTally struct {
	serving  int
	stopping bool
	// shaky is set if a pod that serves kept crashing until a moment ago.
	shaky bool
	// obstacle is why a pod will not serve by itself, or has an empty level. reported is whether the
	// doctor has it as a problem of that pod.
	obstacle issue.Issue
	reported bool
}

func tallyPods(e observe.Evidence, w Workload, down map[string]bool) (t podTally) {
	for _, p := range w.pods {
		f, _ := checkPod(e, p)
		tooSlow := f.Level == issue.Warning && e.Now.Sub(p.CreationTimestamp.Time) > startPatience
		deadClaim := claimOnDeadDisk(e, p)
		switch {
		case f.Level == issue.Problem:
			t.obstacle = f
			t.obstacle.Root = RootOf(e, p)
			t.reported = true
		case down[p.Spec.NodeName]:
			lost := issue.Issue{Level: issue.Problem, Root: RootOf(e, p)}
			lost.Text = observe.PodName(p) + " is on the unreachable node " + p.Spec.NodeName
			t.hinder(lost.Follows(issue.NodeDown(p.Spec.NodeName)))
		case p.DeletionTimestamp != nil:
			t.stopping = true
		case deadClaim != "":
			t.hinder(deadDiskObstacle(p, deadClaim))
		case podutil.IsPodReady(p):
			t.serving++
			t.shaky = t.shaky || hasJustRecovered(e, p)
		case tooSlow:
			t.hinder(f)
		}
	}
	if len(w.pods) == 0 { // the controller knows them if the evidence does not
		t.serving = int(w.ready)
	}
	return t
}

func (t *podTally) hinder(f issue.Issue) {
	if t.obstacle.Level == "" {
		t.obstacle = f
	}
}

func judgeWorkload(e observe.Evidence, w Workload, pods podTally) Judged {
	v := newWorkloadVerdict(w.Kind, w)
	v.Silenced = v.Silenced || slices.ContainsFunc(w.pods, func(p *corev1.Pod) bool { return objects.Silenced(p) })
	look := suggest.Describe(strings.ToLower(w.Kind), w)
	lacksPods := w.ready < w.Wanted && w.ready == w.created && len(w.pods) < int(w.Wanted) && !pods.stopping && observe.OverdueObject(e, w)
	cause := pods.obstacle.Text
	switch {
	case w.failure != "" && observe.OverdueObject(e, w):
		cause = "it cannot create pods"
		v.finding = issue.NewProblem(issue.SubjectPods, w.String()+" cannot create pods", w.failure, look)
	case cause == "" && lacksPods:
		cause = "its controller has not created its pods"
		v.finding = issue.NewWarning(issue.SubjectPods, fmt.Sprintf("%s has %d of %d pods", w, w.created, w.Wanted), "its controller has not created the others", look)
	case cause == "" && w.overdue != "":
		cause = w.overdue
	}

	hasEnded := w.Kind == "Pod" && w.pods[0].Status.Phase == corev1.PodFailed
	isHindered := pods.obstacle.Level != "" || w.failure != ""
	isStuck := w.rollingOut && isHindered
	isReplaced := pods.serving >= int(w.Wanted) && !w.rollingOut && v.finding.Level == "" && w.overdue == ""
	switch {
	case isReplaced: // its other pods are on their way out, for example on a dead node
	case cause == "" && w.ready >= max(w.Wanted, w.created):
	case hasEnded: // nothing says that it should run
		v.State = issue.Degraded
	case cause == "":
		v.State = issue.Starting
	case pods.serving == 0:
		v.State = issue.Failing
		v.Raise(issue.WorkloadDown, health.Warning, w.String()+" is down: "+plainCause(e, w, cause, "it"), "kelp doctor")
		v.report(w.String()+" has no ready pod", cause, pods, look)
	case isStuck || w.overdue != "":
		v.State = issue.Degraded
		text := "the rollout of " + w.String() + " is stuck"
		v.Raise(issue.RolloutStuck, health.Warning, text+": "+plainCause(e, w, cause, "a pod"), "kelp doctor")
		v.report(text, cause, pods, look)
	default:
		v.State = issue.Degraded
	}
	if len(v.Findings) > 0 && cause == pods.obstacle.Text {
		v.Findings[0].Root = pods.obstacle.Root
	}
	if v.State == issue.Ready && pods.shaky { // the gate of upgrades must not rely on it
		v.State = issue.Degraded
	}
	return v
}

// report gives the doctor a finding for an alert, unless there is one.
func (v *Judged) report(text, cause string, pods podTally, next string) {
	if pods.reported || v.finding.Level == issue.Problem {
		return
	}
	if v.finding.Level == issue.Warning {
		v.finding.Level = issue.Problem
		return
	}
	v.finding = issue.NewProblem(issue.SubjectPods, text, cause, next).Follows(pods.obstacle.Needs...)
	v.finding.LogSources = pods.obstacle.LogSources
	v.finding.Suspects = pods.obstacle.Suspects
}

// checkWorkloads reports what no pod shows, such as pods that do not exist and Jobs that have failed.
// The controllers in cannotCreate already have a finding.
func checkWorkloads(e observe.Evidence, g *issue.Groups, cannotCreate []corev1.ObjectReference) {
	for _, v := range Judge(e) {
		hasEvent := slices.ContainsFunc(cannotCreate, func(o corev1.ObjectReference) bool {
			hasItsName := o.Name == v.Name || strings.HasPrefix(o.Name, v.Name+"-")
			return o.Namespace == v.Namespace && hasItsName
		})
		if v.finding.Level != "" && !hasEvent {
			v.finding.Name = v.Kind + " " + v.Namespace + "/" + v.Name
			g.Add(v.ID(), v.finding)
		}
	}
}
