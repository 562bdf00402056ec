package doctor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/nodes"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/certificates"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

func checkSurveyed(t *testing.T, problems []health.Problem, want ...string) {
	t.Helper()
	var got []string
	for _, p := range problems {
		got = append(got, fmt.Sprintf("%s %s %s", p.Code, p.Object, p.Severity))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSurveyNamesEachObject(t *testing.T) {
	t.Parallel()
	cordoned := func(name string, ready, pressure corev1.ConditionStatus) (n corev1.Node) {
		n.Name, n.Spec.Unschedulable = name, true
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}, {Type: corev1.NodeDiskPressure, Status: pressure}}
		return n
	}
	failed := func(name string, created int64) (u apis.Upgrade) {
		u.Name, u.CreationTimestamp.Time, u.Status.Phase = name, time.Unix(created, 0), apis.Failed
		return u
	}
	c := objects.Cluster{
		Nodes:  []corev1.Node{cordoned("fine", "True", "False"), cordoned("full", "True", "True"), cordoned("lost", "Unknown", "Unknown")},
		Routes: []objects.RouteProblem{{Kind: "Ingress", Namespace: "shop", Name: "web", Failing: true}},
		Certificates: []objects.Certificate{
			{Status: certificates.Status{Host: "fine.test"}},
			{Status: certificates.Status{Host: "old.test", Server: "acme", Failure: &certificates.Failure{}}},
		},
		Upgrades: []apis.Upgrade{failed("replaced", 1), failed("newest", 2)},
	}
	checkSurveyed(t, surveyOf(observe.Evidence{Server: true, Now: time.Now(), Cluster: c}).Problems,
		"node-lost lost error", "node-pressure full error", "site-certificate old.test warning", "site-down Ingress/shop/web error", "upgrade-failed newest warning")

	partial := surveyOf(observe.Evidence{Cluster: objects.Cluster{Errs: map[string]string{"routes": "timeout"}}})
	if partial.Covers(issue.SiteDown) || !partial.Covers(issue.NodeLost) {
		t.Errorf("only routes cannot be listed, but these count as checked: %v", partial.Checked)
	}
}

func TestSurveyOfMachine(t *testing.T) {
	t.Parallel()
	at := time.Now()
	e := observe.Evidence{Now: at, Status: &localapi.Status{Upgrade: bootguard.State{Last: &bootguard.Outcome{Ended: at}}}, Certificates: []pki.Status{
		{Name: "fine", Signer: "ca", NotBefore: at, NotAfter: at.AddDate(1, 0, 0)},
		{Name: "old", Signer: "ca", NotBefore: at.AddDate(-1, 0, 0), NotAfter: at.AddDate(0, 1, 0)},
	}}
	checkSurveyed(t, nodes.SurveyProcess(e), "certificate-expiring old warning", "upgrade-failed kelp warning")
	e.Now = at.AddDate(0, 0, 2)
	checkSurveyed(t, nodes.SurveyProcess(e), "certificate-expiring old warning")
}
