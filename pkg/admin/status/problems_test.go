package status

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestProblemOfAReadyComponentIsShown(t *testing.T) {
	t.Parallel()
	var st localapi.Status
	st.Problems = []health.Problem{{Code: health.MachineCopied, Object: "b", Cause: "why\nmore", Remedy: "how"}}
	var out strings.Builder
	err := PrintMachine(&out, st, false, time.Time{})
	if err != nil || !strings.HasSuffix(printable.Line(out.String()), "machine-copied b 0s why → how") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

func TestMachineWithProblemsIsNotAllReady(t *testing.T) {
	t.Parallel()
	retried := supervisor.Status{Name: "kubelet", State: supervisor.Starting, LastError: "not started yet", Failure: "port 10250 is in use\nmore"}
	waiting := supervisor.Status{Name: "node-labels", State: supervisor.Waiting, WaitingFor: []string{"kubelet"}}
	for name, c := range map[string]struct {
		machine  string
		problems []string
		want     string
	}{
		"retried component":     {"a", componentProblems([]supervisor.Status{waiting, retried}), "a: kubelet starting: retrying after: port 10250 is in use\n"},
		"only waiting":          {"a", componentProblems([]supervisor.Status{waiting}), "a: node-labels waiting: waiting for kubelet\n"},
		"another server":        {"b", []string{"datastore degraded: the disk is full", "x"}, "b: datastore degraded: the disk is full (and 1 more)\n"},
		"server without a Node": {"c", []string{"helm failing"}, "c: helm failing\n"},
	} {
		cluster := Cluster{Nodes: []Node{{Name: "a", Server: true, Ready: true, State: "ready"}, {Name: "b", Server: true, Ready: true, State: "ready"}}}
		cluster.addProblems(c.machine, true, c.problems)
		var out strings.Builder
		if err := cluster.Print(&out, time.Time{}); err != nil || strings.Contains(out.String(), "all ready") || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: %v\n%s", name, err, out.String())
		}
	}
}
