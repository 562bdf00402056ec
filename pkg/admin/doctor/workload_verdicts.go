package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

// startPatience is how long a pod may pull its image or run an init container before its workload is down.
const startPatience = 5 * time.Minute

// workloadsNeed are the lists without which workloads cannot be judged.
var workloadsNeed = []string{"pods", "deployments", "statefulsets", "daemonsets", "jobs", "cronjobs"}

// workloadVerdict is the verdict about a workload, a Job or a CronJob.
type workloadVerdict struct {
	verdict
	silenced bool // by its own annotation, or by that of its pods or Jobs
	// finding has what no finding about its pods says. Its level can be empty.
	finding Finding
}

func newWorkloadVerdict(kind string, o metav1.Object) workloadVerdict {
	return workloadVerdict{verdict: verdict{kind: kind, namespace: o.GetNamespace(), name: o.GetName(), state: Ready}, silenced: objects.Silenced(o)}
}

// judgeWorkloads returns a verdict for each workload that should run, and for each Job and CronJob that fails.
func judgeWorkloads(e Evidence) (list []workloadVerdict) {
	down := map[string]bool{}
	for i := range e.Cluster.Nodes {
		down[e.Cluster.Nodes[i].Name] = isDown(e, &e.Cluster.Nodes[i])
	}
	for _, w := range workloadsWithPods(e.Cluster) {
		if w.wanted > 0 && w.DeletionTimestamp == nil {
			list = append(list, judgeWorkload(e, w, tallyPods(e, w, down)))
		}
	}
	list = append(list, judgeJobs(e)...)
	if e.lacks(workloadsNeed...) {
		for i := range list {
			list[i].state = Unchecked
			list[i].alert = health.Problem{}
			list[i].finding = Finding{}
		}
	}
	return list
}

// podTally is what the pods of a workload do.
type podTally struct {
	serving  int
	stopping bool
	// obstacle is why a pod will not serve by itself, or has an empty level. reported is whether the
	// doctor has it as a problem of that pod.
	obstacle Finding
	reported bool
}

func tallyPods(e Evidence, w workload, down map[string]bool) (t podTally) {
	for _, p := range w.pods {
		f, _ := checkPod(e, p)
		tooSlow := f.Level == Warning && e.Now.Sub(p.CreationTimestamp.Time) > startPatience
		switch {
		case f.Level == Problem:
			t.obstacle = f
			t.reported = true
		case down[p.Spec.NodeName]:
			t.hinder(Finding{Level: Problem, Text: podName(p) + " is on the unreachable node " + p.Spec.NodeName}.follows(nodeDown(p.Spec.NodeName)))
		case p.DeletionTimestamp != nil:
			t.stopping = true
		case podutil.IsPodReady(p):
			t.serving++
		case tooSlow:
			t.hinder(f)
		}
	}
	if len(w.pods) == 0 { // the controller knows them if the evidence does not
		t.serving = int(w.ready)
	}
	return t
}

func (t *podTally) hinder(f Finding) {
	if t.obstacle.Level == "" {
		t.obstacle = f
	}
}

func judgeWorkload(e Evidence, w workload, pods podTally) workloadVerdict {
	v := newWorkloadVerdict(w.kind, w)
	v.silenced = v.silenced || slices.ContainsFunc(w.pods, func(p *corev1.Pod) bool { return objects.Silenced(p) })
	look := describe(strings.ToLower(w.kind), w)
	lacksPods := w.ready < w.wanted && w.ready == w.created && len(w.pods) < int(w.wanted) && !pods.stopping && overdueObject(e, w)
	cause := pods.obstacle.Text
	switch {
	case w.failure != "" && overdueObject(e, w):
		cause = "it cannot create pods"
		v.finding = problem(subjectPods, w.String()+" cannot create pods", w.failure, look)
	case cause == "" && lacksPods:
		cause = "its controller has not created its pods"
		v.finding = warning(subjectPods, fmt.Sprintf("%s has %d of %d pods", w, w.created, w.wanted), "its controller has not created the others", look)
	case cause == "" && w.overdue != "":
		cause = w.overdue
	}

	hasEnded := w.kind == "Pod" && w.pods[0].Status.Phase == corev1.PodFailed
	isHindered := pods.obstacle.Level != "" || w.failure != ""
	isStuck := w.rollingOut && isHindered
	isReplaced := pods.serving >= int(w.wanted) && !w.rollingOut && v.finding.Level == "" && w.overdue == ""
	switch {
	case isReplaced: // its other pods are on their way out, for example on a dead node
	case cause == "" && w.ready >= max(w.wanted, w.created):
	case hasEnded: // nothing says that it should run
		v.state = Degraded
	case cause == "":
		v.state = Starting
	case pods.serving == 0:
		v.state = Failing
		v.report(WorkloadDown, w.String()+" has no ready pod", cause, pods, look)
	case isStuck || w.overdue != "":
		v.state = Degraded
		v.report(RolloutStuck, "the rollout of "+w.String()+" is stuck", cause, pods, look)
	default:
		v.state = Degraded
	}
	return v
}

// report raises an alert, and gives the doctor a finding for it unless there is one.
func (v *workloadVerdict) report(code health.Code, text, cause string, pods podTally, next string) {
	v.raise(code, health.Warning, text+": "+cause, "kelp doctor")
	if pods.reported || v.finding.Level == Problem {
		return
	}
	if v.finding.Level == Warning {
		v.finding.Level = Problem
		return
	}
	v.finding = problem(subjectPods, text, cause, next).follows(pods.obstacle.needs...)
}

// checkWorkloads reports what no pod shows, such as pods that do not exist and Jobs that have failed.
func checkWorkloads(e Evidence, g *groups) {
	creation := slices.DeleteFunc(slices.Clone(g.keys), func(key string) bool { return !strings.HasSuffix(g.byKey[key][0].Text, " cannot create pods") })
	for _, v := range judgeWorkloads(e) {
		name := v.namespace + "/" + v.name
		hasEvent := slices.ContainsFunc(creation, func(key string) bool {
			return strings.HasPrefix(key, name+"-") || strings.HasPrefix(key, name+" ")
		})
		if v.finding.Level != "" && !hasEvent {
			g.add(v.id(), v.finding)
		}
	}
}
