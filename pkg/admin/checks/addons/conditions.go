package addons

import (
	"cmp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// readyTime is how long an object of an add-on may be not ready, as while it waits for another one.
	readyTime = 5 * time.Minute
	// eventPause is a little more than the time between the events that client-go lets through for a busy object.
	eventPause = 10 * time.Minute
	// repetitions tells a failure that lasts from two that are unrelated.
	repetitions = 3
)

// CheckConditions reports the objects of Flux and cert-manager that stay not ready. Their messages can quote
// manifests, so alerts get only the reason.
func CheckConditions(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	var undecided []issue.Issue
	for _, o := range e.Unready {
		age := e.Now.Sub(failingSince(e, o))
		if o.Ready.Status != metav1.ConditionFalse || age < readyTime {
			undecided = append(undecided, issue.Undecided(issue.ObjectNotReady, o.ID()))
			continue
		}
		look := suggest.Describe(o.Resource, &metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name.Name})
		text := o.String() + " has been failing for " + duration.HumanDuration(age)
		f := issue.NewWarning(issue.SubjectCluster, text, printable.Redact(cmp.Or(o.Ready.Message, o.Ready.Reason)), look).On(issue.Cluster, o.Name)
		f.Silenced = o.Silenced || e.IsSilenced(o.Name)
		summary := strings.TrimSuffix(o.String()+" is not ready: "+o.Ready.Reason, ": ")
		found.Add(f.Cause, f.Raise(issue.ObjectNotReady, health.Warning, summary, look).Makes(issue.Degraded, ""))
	}
	return append(found.Issues(), undecided...)
}

// failingSince returns the last transition of the condition. Each new attempt of Flux is a transition, so an earlier start
// counts if an event has repeated the same failure until now.
func failingSince(e observe.Evidence, o objects.Unready) time.Time {
	since := o.Ready.LastTransitionTime.Time
	for i := range e.Cluster.Events {
		v := &e.Cluster.Events[i]
		about := objects.Name{Kind: v.InvolvedObject.Kind, Namespace: v.InvolvedObject.Namespace, Name: v.InvolvedObject.Name}
		isCurrent := observe.EventTime(v).After(o.Ready.LastTransitionTime.Add(-eventPause))
		isRepeated := about == o.Name && v.Reason == o.Ready.Reason && v.Count >= repetitions && isCurrent
		if isRepeated && !v.FirstTimestamp.IsZero() && v.FirstTimestamp.Time.Before(since) {
			since = v.FirstTimestamp.Time
		}
	}
	return since
}
