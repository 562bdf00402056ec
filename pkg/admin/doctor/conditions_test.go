package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

func TestObjectOfAddonThatStaysUnreadyHasAnAlert(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status metav1.ConditionStatus
		age    time.Duration
		alerts bool
		events int32 // of the same failure, in the last hour
	}{
		"it has failed for hours": {metav1.ConditionFalse, 5 * time.Hour, true, 0},
		"each attempt has failed": {metav1.ConditionFalse, time.Minute, true, 60},
		"it has just failed":      {metav1.ConditionFalse, time.Minute, false, 2},
		"it tries again":          {metav1.ConditionUnknown, time.Hour, false, 0},
	} {
		e := healthy()
		o := objects.Unready{Name: objects.Name{Kind: "Kustomization", Namespace: "flux", Name: "apps"}}
		o.Ready = metav1.Condition{Status: c.status, LastTransitionTime: ago(c.age), Reason: "BuildFailed", Message: "line of a manifest"}
		e.Unready = []objects.Unready{o}
		about := corev1.ObjectReference{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name.Name}
		e.Cluster.Events = append(e.Cluster.Events, corev1.Event{
			InvolvedObject: about, Reason: "BuildFailed", Count: c.events, FirstTimestamp: ago(time.Hour), LastTimestamp: ago(time.Minute),
		})
		s := surveyOf(e)
		isNamed := strings.Contains(printed(t, Diagnose(e)), "line of a manifest")
		if s.Has(issue.ObjectNotReady) != c.alerts || isNamed != c.alerts || (s.Verdicts.Concerns() != "") != c.alerts {
			t.Errorf("%s: got %v and %q", name, s.Problems, s.Verdicts.Concerns())
		}
		if strings.Contains(fmt.Sprint(s.Problems), "manifest") || !c.alerts && s.mayEnd(issue.ObjectNotReady, o.ID()) {
			t.Errorf("%s: the alert quotes the message, or can end", name)
		}
	}
}
