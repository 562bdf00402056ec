package cluster

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
)

// answering parses "s1* 1" and "a1 2 down": a node and its instance, or "-" if it has not answered.
// Further words are down, required, new, or a problem.
func answering(lines string) (nodes []Node) {
	for line := range strings.SplitSeq(lines, ", ") {
		f := strings.Fields(line)
		n := nodesOf(f[0] + " v1")[0]
		if f[1] != "-" {
			n.Report.Answer = restartreport.Answer{Request: "1", Instance: f[1]}
		}
		for _, word := range f[2:] {
			switch word {
			case "down":
				n.Ready = false
			case "required":
				n.Report.NeedsReboot = true
			case "new":
				n.JoinedLater = true
			default:
				n.Report.Answer.Problem = word
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func TestDecideReboot(t *testing.T) {
	t.Parallel()
	const three = "s1 1, s2* 1, s3 1, a1 1"
	etcdDown := func(v *View) { v.EtcdProblem = "s3 is unreachable" }
	ifRequired := func(v *View) { v.Spec.IfRequired = true }
	later := func(v *View) { v.Now, v.Status.WaitingSince = now.Add(time.Hour), &metav1.Time{Time: now} }
	for name, c := range map[string]struct {
		nodes, status string // all nodes in the status had the instance 1
		change        func(*View)
		want, message string
	}{
		"servers first":                  {three, "", nil, "Running: s1=Draining", "draining s1"},
		"without a drain":                {three, "", func(v *View) { v.Spec.Drain = false }, "Running: s1=Restarting", "rebooting s1"},
		"ready, and not rebooted yet":    {three, "s1=Restarting", nil, "Running: s1=Restarting", "rebooting s1"},
		"rebooted, and not ready yet":    {"s1* 2 down, a1 1", "s1=Restarting", nil, "Running: s1=Restarting", "rebooting s1"},
		"the leader last":                {"s1 2, s2* 1, s3 1", "s1=Restarting", nil, "Running: s1=Done s3=Draining", "draining s3"},
		"another server leads":           {"s1* 2, s2 1 down, a1 1", "s1=Done s2=Restarting", nil, "Running: s2=Restarting s1=Done", "rebooting s2"},
		"one agent at a time":            {"s1* 2, a1 1, a2 1", "s1=Done a2=Restarting", nil, "Running: s1=Done a2=Restarting", "rebooting a2"},
		"not while a voter is down":      {three, "", etcdDown, "Running:", "waiting for etcd: s3"},
		"agents wait for etcd, too":      {"s1* 2, a1 1", "s1=Done", etcdDown, "Running: s1=Done", "waiting for etcd: s3"},
		"another server is down":         {"s1* 1, s2 - down", "", func(v *View) { v.Spec.Nodes = []string{"s1"} }, "Running:", "waiting for server s2"},
		"a server has not answered":      {"s1 -, s2* 1, a1 1", "", nil, "Running:", "waiting for s1 to confirm"},
		"an agent is down":               {"s1* 2, a1 - down, a2 1", "s1=Done", nil, "Running: s1=Done a2=Draining", "draining a2"},
		"an agent stays down":            {"s1* 2, a1 - down", "s1=Done", later, "Failed: s1=Done", "timed out after 15m0s, waiting for a1"},
		"down again after its reboot":    {"s1* 2, a1 2 down, a2 1", "s1=Done a1=Done", nil, "Running: s1=Done a1=Done", "waiting for a1"},
		"a node never comes back":        {"s1* 2, a1 1 down, a2 1", "s1=Done a1=Restarting", later, "Failed: s1=Done a1=Failed", "a1: not ready 15m0s after"},
		"its Node is deleted":            {"s1* 2, a2 1", "s1=Done a1=Restarting", nil, "Failed: s1=Done a1=Failed", "a1: its Node was deleted"},
		"the only server boots slowly":   {"s1* 1", "s1=Restarting", func(v *View) { later(v); v.LeaderSince = v.Now }, "Running: s1=Restarting", "rebooting s1"},
		"the user has rebooted a node":   {"s1* 2, a1 2", "s1=Restarting a1=", nil, "Done: s1=Done a1=Done", ""},
		"done, and still cordoned":       {"s1* 2", "s1=Restarting!", nil, "Running: s1=Done", ""},
		"a node cannot reboot":           {"s1* 1, a1 1 disabled", "", nil, "Failed: a1=Failed", "a1: disabled"},
		"a reboot is not abandoned":      {"s1* 1, a1 1 disabled", "s1=Restarting", nil, "Running: s1=Restarting", "rebooting s1"},
		"the reboot fails":               {"s1* 1 denied, a1 1", "s1=Restarting", nil, "Failed: s1=Failed", "s1: denied"},
		"if required":                    {"s1* 1 disabled, a1 1 required, a2 -", "", ifRequired, "Running: s1=Skipped a1=Draining", "draining a1"},
		"not required for a restart":     {"s1* 1 required", "", func(v *View) { ifRequired(v); v.Spec.Action = apis.Restart }, "Done: s1=Skipped", ""},
		"named nodes":                    {"s1* -, a1 -, a2 2", "a2=Restarting", func(v *View) { v.Spec.Nodes = []string{"a2"} }, "Done: a2=Done", ""},
		"in the order of the names":      {"s1* 1, a1 1, a2 1", "", func(v *View) { v.Spec.Nodes = []string{"a2", "s1", "a1", "a2"} }, "Running: a2=Draining", "draining a2"},
		"a named agent is not passed":    {"s1* 1, a1 1, a2 -", "", func(v *View) { v.Spec.Nodes = []string{"a2", "a1"} }, "Running:", "waiting for a2"},
		"a node joins after the request": {"s1* 2, a1 1 new", "s1=Done", nil, "Done: s1=Done", ""},
		"paused":                         {three, "", func(v *View) { later(v); v.Spec.Paused = true }, "Paused:", "paused"},
		"restored":                       {three, "s1=Done s3=Restarting!", func(v *View) { v.Restored = true }, "Failed: s1=Done", "restored"},
	} {
		v := View{Spec: apis.UpgradeSpec{Action: apis.Reboot, Drain: true}, Nodes: answering(c.nodes), Status: statusOf(c.status), Timeout: DefaultRestartTimeout, Now: now}
		for i := range v.Status.Nodes {
			v.Status.Nodes[i].Instance = "1"
		}
		if c.change != nil {
			c.change(&v)
		}
		got := Decide(v)
		if statusText(got) != c.want || !strings.Contains(got.Message, c.message) || c.message == "" && got.Message != "" {
			t.Errorf("%s: %s (%s), want %s (%s)", name, statusText(got), got.Message, c.want, c.message)
		}
	}
}

func TestRequestFromBeforeRestoreIsRecognized(t *testing.T) {
	t.Parallel()
	epoch := fencing.Epoch{ID: "second", At: now}
	l := NewController(ControllerOptions{EtcdProblem: noEtcdProblem})
	for name, c := range map[string]struct {
		age      time.Duration
		status   apis.UpgradeStatus
		restored bool
	}{
		"new":                     {0, apis.UpgradeStatus{}, false},
		"running":                 {0, apis.UpgradeStatus{Phase: apis.Running, Epoch: "second"}, false},
		"old, and not started":    {time.Hour, apis.UpgradeStatus{}, true},
		"of the first epoch":      {time.Hour, apis.UpgradeStatus{Phase: apis.Running}, true},
		"old, with a wrong clock": {-time.Hour, apis.UpgradeStatus{Phase: apis.Pending, Epoch: "first"}, true},
	} {
		u := apis.Upgrade{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(now.Add(-c.age))}, Spec: apis.UpgradeSpec{Action: apis.Reboot}, Status: c.status}
		v := l.view(t.Context(), u, nil, epoch)
		if next := Decide(v); v.Restored != c.restored || (next.Epoch != epoch.ID) != c.restored {
			t.Errorf("%s: restored is %t and the next status has the epoch %q", name, v.Restored, next.Epoch)
		}
	}
}
