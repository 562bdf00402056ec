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
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// readyTime is how long an object of an add-on may be not ready, as while it waits for another one.
const readyTime = 5 * time.Minute

// CheckConditions reports the objects of Flux and cert-manager that stay not ready. Their messages can quote
// manifests, so alerts get only the reason.
func CheckConditions(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	var undecided []issue.Issue
	for _, o := range e.Unready {
		age := e.Now.Sub(o.Ready.LastTransitionTime.Time)
		if o.Ready.Status != metav1.ConditionFalse || age < readyTime { // each new attempt of Flux is a transition
			undecided = append(undecided, issue.Undecided(issue.ObjectNotReady, o.ID()))
			continue
		}
		look := suggest.Describe(o.Resource, &metav1.ObjectMeta{Namespace: o.Namespace, Name: o.Name.Name})
		text := o.String() + " has not been ready for " + duration.HumanDuration(age)
		f := issue.NewWarning(issue.SubjectCluster, text, printable.Redact(cmp.Or(o.Ready.Message, o.Ready.Reason)), look).On(issue.Cluster, o.Name)
		f.Silenced = o.Silenced || e.IsSilenced(o.Name)
		summary := strings.TrimSuffix(o.String()+" is not ready: "+o.Ready.Reason, ": ")
		found.Add(f.Cause, f.Raise(issue.ObjectNotReady, health.Warning, summary, look).Makes(issue.Degraded, ""))
	}
	return append(found.Issues(), undecided...)
}
