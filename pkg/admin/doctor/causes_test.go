package doctor

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// withEffects returns the findings of a report, and those that follow from them.
func withEffects(r Report) (all []issue.Issue) {
	for _, f := range r.Findings {
		all = append(append(all, f), f.Effects...)
	}
	return all
}

func degrade(e *observe.Evidence, names ...string) {
	e.Status.Ready = false
	for _, name := range names {
		c := supervisor.Status{Name: name, State: supervisor.Degraded, LastError: "timeout"}
		e.Status.Components = append([]supervisor.Status{c}, e.Status.Components...)
	}
}

func TestOnlyCausesAreProblems(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*observe.Evidence)
		want   []string // the start of each problem
	}{
		"kelp is stopped": {func(e *observe.Evidence) { e.Status, e.API.Err, e.Datastore.Err = nil, "refused", "stopped" }, []string{"kelp is not running"}},
		"full disk": {func(e *observe.Evidence) {
			e.Host = []issue.Issue{{Level: issue.Problem, Subject: "datastore directory", Text: "the disk of /db is full"}}
			e.Datastore.Err, e.API.Err = "timeout", "timeout"
			degrade(e, "datastore", "apiserver", "kubelet", "helm")
		}, []string{"the disk of /db is full"}},
		"no quorum": {func(e *observe.Evidence) {
			e.Datastore = observe.Datastore{Kind: config.DatastoreEtcd, Err: "timeout", Members: []voters.Member{{Name: "main"}, {Name: "b", Problem: "unreachable"}, {Name: "c", Problem: "unreachable"}}}
			e.API.Err = "timeout"
			degrade(e, "apiserver", "kubelet")
		}, []string{"etcd lost quorum", "etcd member b", "etcd member c"}},
		"containerd hangs": {func(e *observe.Evidence) {
			degrade(e, "containerd", "kubelet")
			e.Cluster.Nodes[0].Status.Conditions[0].Status, e.DNS.Err = corev1.ConditionFalse, "timeout"
		}, []string{"component containerd is degraded"}},
		"node cannot register": {func(e *observe.Evidence) {
			degrade(e, "kubelet")
			e.Cluster.Nodes, e.DNS.Err = nil, "timeout"
		}, []string{"component kubelet is degraded"}},
		"a server is down": {func(e *observe.Evidence) {
			b := readyNode("b")
			b.Status.Conditions[0].Status = corev1.ConditionUnknown
			e.Cluster.Nodes = append(e.Cluster.Nodes, b)
			e.Connections = []observe.Connection{{Node: "b", Address: "10.0.0.2:10250", Err: "timeout"}}
			e.Datastore.Members = []voters.Member{{Name: "main"}, {Name: "b", Problem: "unreachable"}, {Name: "c"}}
		}, []string{"node b is not ready"}},
		"independent problems": {func(e *observe.Evidence) { degrade(e, "helm"); e.DNS.Err = "timeout" }, []string{"component helm", "10.43.0.10 does not resolve"}},
	} {
		e := healthy()
		c.change(&e)
		var got []string
		for _, f := range Diagnose(e).Findings {
			if f.Level == issue.Problem {
				got = append(got, f.Text)
			}
		}
		if len(got) != len(c.want) || !inOrder(strings.Join(got, "\n"), c.want) {
			t.Errorf("%s: the problems are %q, want %q", name, got, c.want)
		}
	}
}

func TestDiskIsBlamedOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		pressure  observe.Pressure
		fsync     time.Duration
		want      string
		blameDisk bool
	}{
		{observe.Pressure{CPU: 93}, 12 * time.Millisecond, "too little CPU: tasks waited for it 93%", false},
		{observe.Pressure{CPU: 93}, 128 * time.Millisecond, "too little CPU", false},
		{observe.Pressure{Memory: 40}, 12 * time.Millisecond, "too little memory", false},
		{observe.Pressure{}, 12 * time.Millisecond, "unknown", false},
		{observe.Pressure{IO: 70}, 128 * time.Millisecond, "fsyncs take over 128ms", true},
		{observe.Pressure{CPU: 93}, 4 * time.Second, "fsyncs take over 4s", true},
	} {
		e := healthy()
		e.Load.Pressure, e.Datastore.Fsync, e.Datastore.Reads[0] = &c.pressure, c.fsync, 900*time.Millisecond
		e.Host = []issue.Issue{{Level: issue.Warning, Subject: issue.SubjectDiskSpeed, Text: "p95 12ms"}}
		if got := control.CheckDatastore(e)[0].Cause; !strings.Contains(got, c.want) || strings.Contains(got, "disk is slow") != c.blameDisk {
			t.Errorf("%+v and fsyncs of %s: %s", c.pressure, c.fsync, got)
		}
	}
}

func TestWhatOtherProcessesReport(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"another server": {func(e *observe.Evidence) {
			e.Machines.List = []observe.Machine{{Name: "b", Server: true, Report: observe.Report{Pending: []string{"datastore degraded: the disk is full"}}}}
		}, issue.Warning, []string{"nodes: b has components that are not ready", "the disk is full", "on b: kelp doctor"}},
		"a late address": {func(e *observe.Evidence) {
			e.Status, e.StatusErr = nil, localapi.ErrNotRunning.Error()
			e.Unit.Active = "activating"
			e.Unit.AwaitedAddress = "this machine has no IPv6 address"
		}, issue.Problem, []string{"kelp is waiting for an address", "no IPv6 address", "starts by itself"}},
		"a component that starts again": {func(e *observe.Evidence) {
			e.Status.Components[3] = supervisor.Status{Name: "kubelet", State: supervisor.Starting, LastError: "not started yet", Failure: "port 10250 is in use"}
		}, issue.Problem, []string{"component kubelet failed", "port 10250 is in use"}},
	} {
		f.check(t, name)
	}
}
