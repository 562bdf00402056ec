package status

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/observe"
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
	components := func(list ...supervisor.Status) observe.Report {
		return observe.ReportOf(supervisor.Snapshot{Components: list}, noon)
	}
	full := health.Problem{Code: health.DiskFull, Object: "/data", Cause: "no space"}
	for want, m := range map[string]observe.Machine{
		"problem b: kubelet starting: retrying after: port 10250 is in use NODE": {Name: "b", Report: components(waiting, retried)},
		"problem b: node-labels waiting: waiting for kubelet":                    {Name: "b", Report: components(waiting)},
		"problem /data on b: no space [disk-full] (and 1 more)":                  {Name: "b", Report: observe.Report{Problems: []health.Problem{full, full}}},
		"problem no-node: kubelet starting":                                      {Name: "no-node", Server: true, Report: components(retried)},
		"unknown b: it gave no report: timeout":                                  {Name: "b", Err: "timeout"},
	} {
		e := twoServers()
		e.Machines.List[1] = m
		if text := printed(t, e); strings.Contains(text, "all ready") || !strings.Contains(text, want) {
			t.Errorf("got %q, want %q", text, want)
		}
	}
}

func TestWarningOfAnotherMachineIsShown(t *testing.T) {
	t.Parallel()
	e := twoServers()
	e.Machines.List[1].Report.Problems = []health.Problem{{Code: health.VolumeShrank, Object: "shop/data", Cause: "shop/data shrank", Severity: health.Warning}}
	if text := printed(t, e); !strings.Contains(text, "all ready warning shop/data shrank [volume-shrank]") {
		t.Errorf("got %q", text)
	}
}
