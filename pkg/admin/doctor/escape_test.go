package doctor

import (
	"bytes"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
)

// hostile is text that tenants and nodes can write to fields without validation.
const hostile = "x; touch /tmp/owned\x1b[2J\x1b]52;c;ZXZpbA==\a\u009b2J\u202e\nproblem  forged"

// attacked returns evidence with hostile text in all such fields.
func attacked() observe.Evidence {
	e := healthy()
	crashing := waitingPod("web", "CrashLoopBackOff", "")
	crashing.Status.ContainerStatuses[0].Name = hostile
	e.Cluster.Pods = []corev1.Pod{crashing, waitingPod("db", "CreateContainerError", hostile), pendingPod("api", "0/1 nodes are available: 1 "+hostile)}
	e.Cluster.Events = []corev1.Event{event("Job", hostile, "FailedCreate", "is forbidden: "+hostile, time.Minute), event(hostile, "x", "FailedCreate", "exceeded quota", time.Minute)}
	e.Cluster.Nodes = append(e.Cluster.Nodes, readyNode("agent"))
	e.Cluster.Nodes[1].Status.Conditions[0].Status, e.Cluster.Nodes[1].Status.Conditions[0].Message = corev1.ConditionFalse, hostile
	e.Connections = []observe.Connection{{Node: "agent", Address: net.JoinHostPort(hostile, "10250"), Err: "timeout"}}
	old := metav1.NewMicroTime(noon.Add(-time.Hour))
	e.Cluster.Leases = []coordinationv1.Lease{{ObjectMeta: metav1.ObjectMeta{Name: objects.LeaderLease}, Spec: coordinationv1.LeaseSpec{HolderIdentity: ptr.To(hostile), RenewTime: &old, LeaseDurationSeconds: ptr.To(int32(15))}}}
	e.Cluster.Snapshots[0].Status = apis.SnapshotStatus{State: "Failed", Message: hostile}
	e.Cluster.Snapshots[0].Spec = apis.SnapshotSpec{Location: hostile}
	return e
}

func TestReportContainsNoControlCharacters(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	if err := Diagnose(attacked()).Print(&out); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if !strings.Contains(text, `cause: x; touch /tmp/owned\u001b[2J\u001b]52;c;`) {
		t.Errorf("the message of the event is missing:\n%s", text)
	}
	if i := strings.IndexFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) && r != '\n' }); i >= 0 {
		t.Errorf("the report has a control character: %q", text[max(0, i-40):min(len(text), i+10)])
	}
	if strings.Contains(text, "\nproblem  forged") {
		t.Errorf("the report has a forged line:\n%s", text)
	}
}

// inQuotes matches what a shell does not interpret.
var inQuotes = regexp.MustCompile(`'[^']*'`)

func TestSuggestedCommandsRunNothingElse(t *testing.T) {
	t.Parallel()
	quoted := 0
	for _, a := range withEffects(Diagnose(attacked())) {
		for _, next := range a.Next {
			if strings.Contains(inQuotes.ReplaceAllString(next, ""), "touch") {
				t.Errorf("%s: %q runs a command that a tenant wrote", a.Text, next)
			}
			if strings.Contains(next, "touch") {
				quoted++
			}
			if strings.Contains(a.Text, "cannot create pods") && strings.Contains(next, "touch") {
				t.Errorf("%q has a name that is only in an event", next)
			}
		}
	}
	if quoted < 3 {
		t.Errorf("only %d commands were attacked", quoted)
	}
	if got, want := suggest.Command("kelp", "it's", ""), `kelp 'it'\''s' ''`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
