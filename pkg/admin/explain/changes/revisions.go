package changes

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// revision is a pod template that a workload has had.
type revision struct {
	// number is that of kubectl rollout history. For a CronJob, it only orders the Jobs.
	number   int64
	name     string // of the ReplicaSet, the ControllerRevision or the Job
	template *corev1.PodTemplateSpec
	// created is when the object was created, and began is when the workload last got this template.
	created time.Time
	began   time.Time
	pods    []*corev1.Pod
	// isReused is set for a revision to which its workload has returned. ended is when a ReplicaSet was
	// scaled to 0, or zero.
	isReused bool
	ended    time.Time
}

// serves reports whether a pod of the revision is ready.
func (r revision) serves() bool {
	return slices.ContainsFunc(r.pods, func(p *corev1.Pod) bool { return podutil.IsPodReady(p) && p.DeletionTimestamp == nil })
}

// failingPods returns the pods of a workload that should be ready, and are not.
func (n *node) failingPods() []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(n.Pods), func(p *corev1.Pod) bool { return !periodOfPod(p).isKnown() })
}

// failsOnlyBefore reports whether a workload has failing pods, and all of them are older than a revision.
func (n *node) failsOnlyBefore(r revision) bool {
	failing := n.failingPods()
	older := 0
	for _, earlier := range n.revisions {
		for _, p := range earlier.pods {
			if earlier.number < r.number && slices.Contains(failing, p) {
				older++
			}
		}
	}
	return older > 0 && older == len(failing)
}

// generatedLabels are the labels that controllers add to a template.
var generatedLabels = []string{
	appsv1.DefaultDeploymentUniqueLabelKey, batchv1.JobNameLabel, batchv1.ControllerUidLabel, "job-name", "controller-uid",
}

func (g *graph) addRevisions(c *objects.Cluster) {
	for i := range c.ReplicaSets {
		if w := g.controllerOf(&c.ReplicaSets[i]); w != nil {
			w.addRevision(ofReplicaSet(w, &c.ReplicaSets[i]))
		}
	}
	for i := range c.History.Revisions {
		if w := g.controllerOf(&c.History.Revisions[i]); w != nil {
			w.addRevision(ofControllerRevision(w, &c.History.Revisions[i]))
		}
	}
	for i := range c.Jobs {
		job := &c.Jobs[i]
		if w := g.controllerOf(job); w != nil {
			created := job.CreationTimestamp.Time
			w.addRevision(revision{number: created.Unix(), name: job.Name, template: &job.Spec.Template, created: created, began: created})
		}
	}
	for _, list := range g.workloads {
		for _, w := range list {
			slices.SortFunc(w.revisions, func(a, b revision) int { return cmp.Compare(a.number, b.number) })
			w.dropRestoredRevisions()
			for i := 1; i < len(w.revisions); i++ {
				w.revisions[i].followEndOf(w.revisions[i-1])
			}
			if w.Name.Kind == cronJob {
				w.revisions = slices.CompactFunc(w.revisions, func(a, b revision) bool { return equality.Semantic.DeepEqual(a.template, b.template) })
			}
		}
	}
}

// followEndOf corrects the time of a reused ReplicaSet, whose own last write may be its end. The revision before
// it has ended with the same rollout.
func (r *revision) followEndOf(previous revision) {
	if r.isReused && !previous.ended.IsZero() && previous.ended.Before(r.began) {
		r.began = previous.ended
	}
}

// addRevision ignores a revision that could not be read.
func (n *node) addRevision(r revision) {
	if r.template == nil || r.number == 0 {
		return
	}
	template := *r.template
	template.Labels = maps.Clone(template.Labels)
	for _, label := range generatedLabels {
		delete(template.Labels, label)
	}
	r.template = &template
	n.revisions = append(n.revisions, r)
}

func ofReplicaSet(w *node, o *appsv1.ReplicaSet) revision {
	r := revision{name: o.Name, template: &o.Spec.Template, created: o.CreationTimestamp.Time, began: o.CreationTimestamp.Time}
	r.number, _ = strconv.ParseInt(o.Annotations["deployment.kubernetes.io/revision"], 10, 64) // else it is 0
	for _, p := range w.Pods {
		if objects.ControllerOf(p).Name == o.Name {
			r.pods = append(r.pods, p)
		}
	}
	if o.Spec.Replicas != nil && *o.Spec.Replicas == 0 {
		r.ended = objects.LastWrite(o, false)
	}
	r.isReused = o.Annotations["deployment.kubernetes.io/revision-history"] != ""
	if !r.isReused {
		return r
	}
	// The Deployment has returned to this template. Its controller has then renumbered the ReplicaSet, and
	// writes to it again whenever it scales it. So the first pod can be closer to that return.
	r.began = objects.LastWrite(o, false)
	for _, p := range r.pods {
		if p.DeletionTimestamp == nil && p.CreationTimestamp.Time.Before(r.began) {
			r.began = p.CreationTimestamp.Time
		}
	}
	return r
}

// ofControllerRevision dates a revision by its last write, because a return to it changes its number.
func ofControllerRevision(w *node, o *appsv1.ControllerRevision) revision {
	var patch appsv1.DaemonSet // a StatefulSet has its template at the same path
	if err := json.Unmarshal(o.Data.Raw, &patch); err != nil {
		return revision{}
	}
	r := revision{number: o.Revision, name: o.Name, template: &patch.Spec.Template, created: o.CreationTimestamp.Time, began: objects.LastWrite(o, false)}
	r.isReused = r.began.After(o.CreationTimestamp.Add(slack))
	for _, p := range w.Pods {
		hash := p.Labels[appsv1.ControllerRevisionHashLabelKey]
		if hash == o.Name || w.Name.Name+"-"+hash == o.Name {
			r.pods = append(r.pods, p)
		}
	}
	return r
}

// update is a step from one pod template to another.
type update struct {
	from, to    revision
	differences []difference
}

// lastUpdate returns the last update of a workload that was more than a restart, and the last restart after
// it. Both can be nil. An update starts from a revision that still serves, if there is such a revision.
func (n *node) lastUpdate() (updated, restarted *update) {
	for i := len(n.revisions) - 1; i > 0; i-- {
		u := newUpdate(n.revisions[i-1], n.revisions[i])
		if len(u.differences) == 0 {
			restarted = cmp.Or(restarted, u)
			continue
		}
		for _, older := range slices.Backward(n.revisions[:i]) {
			if !older.serves() {
				continue
			}
			if whole := newUpdate(older, u.to); len(whole.differences) > 0 {
				u = whole
			}
			break
		}
		return u, restarted
	}
	return nil, restarted
}

// updatesBefore returns the earlier updates whose two revisions are known. A failure can begin with one of them,
// and outlast the attempts to repair it.
func (n *node) updatesBefore(last *update) (list []*update) {
	for i := 1; i < len(n.revisions) && n.revisions[i].number <= last.from.number; i++ {
		from := n.revisions[i-1]
		to := n.revisions[i]
		if to.isReused || from.number+1 != to.number || last.to.began.Sub(to.began) > attemptsTime {
			continue
		}
		if u := newUpdate(from, to); len(u.differences) > 0 {
			list = append(list, u)
		}
	}
	return list
}

// lastLongLived returns the last revision before an update that was in use for more than a short time, or else
// the oldest revision.
func (n *node) lastLongLived(u *update) (last revision, found bool) {
	end := u.to.began
	for _, r := range slices.Backward(n.revisions) {
		if r.number > u.from.number {
			continue
		}
		last = r
		found = true
		if end.Sub(r.began) > shortly {
			break
		}
		end = r.began
	}
	return last, found
}

// startOf returns when a workload began an update. With the strategy Recreate, a Deployment creates the new
// ReplicaSet only after its old pods have stopped, and so after the failure has begun.
func (n *node) startOf(u *update) time.Time {
	d, isDeployment := n.Object.(*appsv1.Deployment)
	if !isDeployment || d.Spec.Strategy.Type != appsv1.RecreateDeploymentStrategyType {
		return u.to.began
	}
	grace := ptr.Deref(u.from.template.Spec.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	earliest := u.to.began.Add(-time.Duration(grace)*time.Second - time.Minute)
	if u.from.ended.After(earliest) && u.from.ended.Before(u.to.began) {
		return u.from.ended
	}
	return u.to.began
}

// attemptsTime is how long before the last update the earlier updates are compared.
const attemptsTime = 24 * time.Hour

// isUndo reports whether an update returns to an earlier template from a short-lived template. Nothing shows
// that this template has ever worked, so it is no way back.
func (u *update) isUndo() bool {
	return u.to.isReused && !u.from.isReused && !u.from.serves() && u.to.began.Sub(u.from.began) < recently
}

func newUpdate(from, to revision) *update {
	return &update{from: from, to: to, differences: slices.DeleteFunc(compareTemplates(from.template, to.template), difference.isRestart)}
}
