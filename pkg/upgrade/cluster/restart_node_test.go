package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	nodelabels "github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/version"
)

// fakeHost stands for a machine and its configuration, and records what was done to it.
type fakeHost struct {
	unable, failure, unparked error
	full                      error
	settings                  []string
	calls, hold               string
}

func (h *fakeHost) NeedsReboot() bool                            { return false }
func (h *fakeHost) BootID() (string, error)                      { return "boot", nil }
func (h *fakeHost) Hold(context.Context) string                  { return h.hold }
func (h *fakeHost) CheckRestart() error                          { return h.full }
func (h *fakeHost) CheckReboot(context.Context) error            { return h.unable }
func (h *fakeHost) Reboot(context.Context) error                 { h.calls += "reboot"; return h.failure }
func (h *fakeHost) Restart(context.Context) error                { h.calls += "restart"; return h.failure }
func (h *fakeHost) NeedsRestart() []string                       { return h.settings }
func (h *fakeHost) Reloaded() <-chan struct{}                    { return nil }
func (h *fakeHost) ExpectReboot(bool)                            {}
func (h *fakeHost) Park(context.Context, []string) error         { return h.unparked }
func (h *fakeHost) Installation() (i restartreport.Installation) { return i }

func nodeWith(name, kelp string, server bool) *corev1.Node {
	n := newNode(name, false)
	n.Status.NodeInfo.KubeletVersion = kelp
	if server {
		n.Labels = map[string]string{nodelabels.ControlPlane: ""}
	}
	return n
}

func TestNodeActsOnceAndOnlyOnItsTurn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		spec            apis.UpgradeSpec
		state, instance string
		host            fakeHost
		calls, answer   string
	}{
		"reboot":                {apis.UpgradeSpec{Action: apis.Reboot}, apis.Restarting, "boot", fakeHost{}, "reboot", "{1 boot }"},
		"restart":               {apis.UpgradeSpec{Action: apis.Restart}, apis.Restarting, "process", fakeHost{unable: errors.New("disabled")}, "restart", "{1 process }"},
		"no space to restart":   {apis.UpgradeSpec{Action: apis.Restart}, "", "", fakeHost{full: errors.New("full")}, "", "{1 process full}"},
		"being drained":         {apis.UpgradeSpec{Action: apis.Reboot}, apis.Draining, "boot", fakeHost{}, "", "{1 boot }"},
		"after the reboot":      {apis.UpgradeSpec{Action: apis.Reboot}, apis.Restarting, "earlier", fakeHost{}, "", "{1 boot }"},
		"for another node":      {apis.UpgradeSpec{Action: apis.Reboot, Nodes: []string{"b"}}, apis.Restarting, "boot", fakeHost{}, "", "{  }"},
		"upgrade":               {apis.UpgradeSpec{Version: "v2"}, apis.Restarting, "", fakeHost{}, "", "{  }"},
		"unable":                {apis.UpgradeSpec{Action: apis.Reboot}, apis.Restarting, "boot", fakeHost{unable: errors.New("disabled")}, "", "{1 boot disabled}"},
		"the reboot is refused": {apis.UpgradeSpec{Action: apis.Reboot}, apis.Restarting, "boot", fakeHost{failure: errors.New("denied")}, "reboot", "{1 boot denied}"},
		"no standby, by hand":   {apis.UpgradeSpec{Action: apis.Reboot, Drain: true}, apis.Restarting, "boot", fakeHost{unparked: errors.New("in use")}, "reboot", "{1 boot }"},
		"no standby, by kelp":   {apis.UpgradeSpec{Action: apis.Reboot, Unattended: true}, apis.Restarting, "boot", fakeHost{unparked: errors.New("in use")}, "", "{1 boot the reboot is called off"},
		"unknown action":        {apis.UpgradeSpec{Action: "Halt"}, apis.Restarting, "", fakeHost{}, "", "{1  kelp "},
	} {
		api := fakeClients(t, nil, nodeWith("a", version.Version, false))
		r := &restarter{node: "a", process: "process", host: &c.host, config: &c.host, standbys: &c.host}
		u := apis.Upgrade{ObjectMeta: metav1.ObjectMeta{UID: "1"}, Spec: c.spec, Status: apis.UpgradeStatus{Nodes: []apis.UpgradeNode{{Name: "a", State: c.state, Instance: c.instance}}}}
		if err := errors.Join(r.follow(t.Context(), api.Kube, u), r.follow(t.Context(), api.Kube, u)); err != nil {
			t.Fatal(err)
		}
		l := NewController(ControllerOptions{})
		if answer := fmt.Sprint(l.nodeOf(getNode(t, api, "a"), u).Report.Answer); c.host.calls != c.calls || !strings.HasPrefix(answer, c.answer) {
			t.Errorf("%s: did %q and answered %s, want %q and %s", name, c.host.calls, answer, c.calls, c.answer)
		}
		if u.UID = "2"; l.nodeOf(getNode(t, api, "a"), u).Report.Answer != (restartreport.Answer{}) {
			t.Errorf("%s: the answer counts for another request", name)
		}
	}
}

func TestReportIsWrittenOnlyWhenItChanges(t *testing.T) {
	t.Parallel()
	api, h := fakeClients(t, nil, nodeWith("a", version.Version, false)), &fakeHost{}
	r := &restarter{node: "a", host: h, config: h}
	for _, h.settings = range [][]string{nil, nil, {"debug"}, {"debug"}} {
		if err := r.publish(t.Context(), api.Kube); err != nil {
			t.Fatal(err)
		}
	}
	requests := len(api.Kube.(*fake.Clientset).Actions())
	if report, _ := restartreport.Of(getNode(t, api, "a")); requests != 2 || fmt.Sprint(report.NeedsRestart) != "[debug]" {
		t.Errorf("%d requests, want 2; the report is %+v", requests, report)
	}
}

func TestCheckNodes(t *testing.T) {
	t.Parallel()
	server, agent := *nodeWith("s1", version.Version, true), *nodeWith("a1", "v3", false)
	for name, c := range map[string]struct {
		names string
		nodes []corev1.Node
		want  string
	}{
		"one agent":               {"a1", []corev1.Node{server, agent}, "[] <nil>"},
		"an unknown name":         {"a1 a9", []corev1.Node{server, agent}, `node "a9" does not exist`},
		"named, without a Node":   {"s2", []corev1.Node{server, agent}, "[] server s2 has no Node: reboot it yourself"},
		"all, one without a Node": {"", []corev1.Node{server, agent}, "[server s2 has no Node: reboot it yourself, afterwards a reboot of this machine"},
		"the only node":           {"s1", []corev1.Node{server}, "[no pods are evicted"},
		"no Nodes":                {"", nil, "has no Nodes"},
	} {
		notes, err := checkNodes(apis.UpgradeSpec{Action: apis.Reboot, Drain: true, Nodes: strings.Fields(c.names)}, c.nodes, []string{"s1", "s2"})
		if got := fmt.Sprintf("%v %v", notes, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestNewRequestReplacesOnlyFinishedOnesOfTheCommand(t *testing.T) {
	t.Parallel()
	done := apis.UpgradeStatus{Phase: apis.Done}
	api := fakeClients(t, []apis.Upgrade{
		{ObjectMeta: metav1.ObjectMeta{Name: "reboot-1", GenerateName: "reboot-"}, Spec: apis.UpgradeSpec{Action: apis.Reboot}, Status: done},
		{ObjectMeta: metav1.ObjectMeta{Name: "declared"}, Spec: apis.UpgradeSpec{Action: apis.Reboot}, Status: done},
		{ObjectMeta: metav1.ObjectMeta{Name: "to-v2-1", GenerateName: "to-v2-"}, Spec: apis.UpgradeSpec{Version: "v2"}, Status: done},
	}, nodeWith("s1", version.Version, true))
	request := func() error {
		_, err := createRestart(t.Context(), api, apis.UpgradeSpec{Action: apis.Restart}, []string{"s1"}, func(string) {})
		return err
	}
	if err := request(); err != nil {
		t.Fatal(err)
	}
	if err := request(); err == nil || !strings.Contains(err.Error(), "a restart of nodes is in progress") {
		t.Errorf("second request: %v", err)
	}
	for name, kept := range map[string]bool{"reboot-1": false, "declared": true, "to-v2-1": true} {
		if u, err := get(t.Context(), api, name); err != nil || (u.Name == name) != kept {
			t.Errorf("%s: %+v, %v; want kept: %t", name, u, err, kept)
		}
	}
}
