package workloads

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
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

// checkWorkloads judges each workload that should run, and each Job and CronJob that fails. What no pod shows goes to
// the groups, except for the workloads in cannotCreate, which already have an issue. It returns the other issues.
func checkWorkloads(e observe.Evidence, g *issue.Groups, cannotCreate []objects.Name) (unprinted []issue.Issue) {
	down := downNodes(e)
	lost := lostPods(e)
	var list []issue.Issue
	for _, w := range workloadsWithPods(e) {
		if w.Wanted == 0 || w.DeletionTimestamp != nil {
			continue
		}
		listed := issue.Has(issue.Workload, w.name(), issue.Ready)
		listed.Silenced = slices.ContainsFunc(w.pods, func(p *corev1.Pod) bool { return objects.Silenced(p) })
		unprinted = append(unprinted, listed)
		list = append(list, withHistory(e, w, judgeWorkload(e, w, tallyPods(e, w, down)), lost[w.Namespace])...)
	}
	if e.Lacks(Needs...) { // a missing pod would prove nothing
		return unprinted
	}
	for _, f := range append(list, judgeJobs(e)...) {
		switch {
		case f.Text != "" && !slices.Contains(cannotCreate, f.About):
			g.Add(f.About.ID(), f)
		case f.State != issue.Ready:
			unprinted = append(unprinted, f.Unprinted())
		}
	}
	return unprinted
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
	// culprit is the pod whose own state is the obstacle, or nil.
	culprit *corev1.Pod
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
			t.culprit = p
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
		case tooSlow && t.obstacle.Level == "":
			t.obstacle = f
			t.culprit = p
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

// judgeWorkload returns an issue with the state of a workload. It has a text only for what no pod shows.
func judgeWorkload(e observe.Evidence, w Workload, pods podTally) (f issue.Issue) {
	look := suggest.Describe(strings.ToLower(w.Kind), w)
	lacksPods := w.ready < w.Wanted && w.ready == w.created && len(w.pods) < int(w.Wanted) && !pods.stopping && observe.OverdueObject(e, w)
	cause := pods.obstacle.Text
	switch {
	case w.failure != "" && observe.OverdueObject(e, w):
		cause = "it cannot create pods"
		pods.culprit = nil
		pods.obstacle.Root = ""
		f = issue.NewProblem(issue.SubjectPods, w.String()+" cannot create pods", w.failure, look)
	case cause == "" && lacksPods:
		cause = "its controller has not created its pods"
		text := fmt.Sprintf("%s has %d of %d pods", w, w.created, w.Wanted)
		f = issue.NewWarning(issue.SubjectPods, text, "its controller has not created the others", look)
	case cause == "" && w.overdue != "":
		cause = w.overdue
	}
	raise := func(code health.Code, text, lead, subject string) issue.Issue {
		summary := cause
		if pods.culprit != nil {
			summary = subject + " " + symptomOf(e, pods.culprit)
		}
		return pods.explain(f, text, cause, look).On(issue.Workload, w.name()).Raise(code, health.Warning, lead+": "+summary, "kelp doctor")
	}
	f = f.On(issue.Workload, w.name())
	hasEnded := w.Kind == "Pod" && w.pods[0].Status.Phase == corev1.PodFailed
	isHindered := pods.obstacle.Level != "" || w.failure != ""
	isStuck := w.rollingOut && isHindered
	// Its other pods are on their way out, for example on a dead node.
	isReplaced := pods.serving >= int(w.Wanted) && !w.rollingOut && f.Level == "" && w.overdue == ""
	isComplete := cause == "" && w.ready >= max(w.Wanted, w.created)
	works := isReplaced || isComplete
	switch {
	case works && !pods.shaky:
		return f.Makes(issue.Ready, "")
	case works, hasEnded: // the gate must not rely on a shaky one, and nothing says that an ended one should run
	case cause == "":
		return f.Makes(issue.Starting, "")
	case pods.serving == 0:
		return raise(issue.WorkloadDown, w.String()+" has no ready pod", w.String()+" is down", "it").Makes(issue.Failing, "")
	case isStuck || w.overdue != "":
		text := "the rollout of " + w.String() + " is stuck"
		return raise(issue.RolloutStuck, text, text, "a pod").Makes(issue.Degraded, "")
	}
	f.Summary = "not all of its pods work"
	return f.Makes(issue.Degraded, "")
}

// explain returns the issue of a workload with an alert as a problem, unless a pod already has that problem.
func (t podTally) explain(f issue.Issue, text, cause, next string) issue.Issue {
	switch {
	case t.reported:
	case f.Level != "":
		f.Level = issue.Problem
	default:
		f = issue.NewProblem(issue.SubjectPods, text, cause, next).Follows(t.obstacle.Needs...)
		f.LogSources = t.obstacle.LogSources
		f.Suspects = t.obstacle.Suspects
	}
	f.Root = t.obstacle.Root
	return f
}
