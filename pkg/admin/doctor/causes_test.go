package doctor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// withEffects returns the findings of a report, and those that follow from them.
func withEffects(r Report) (all []Finding) {
	for _, f := range r.Findings {
		all = append(append(all, f), f.Effects...)
	}
	return all
}

func (e *Evidence) degrade(names ...string) {
	e.Status.Ready = false
	for _, name := range names {
		c := supervisor.Status{Name: name, State: supervisor.Degraded, LastError: "timeout"}
		e.Status.Components = append([]supervisor.Status{c}, e.Status.Components...)
	}
}

func TestOnlyCausesAreProblems(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Evidence)
		want   []string // the start of each problem
	}{
		"kelp is stopped": {func(e *Evidence) { e.Status, e.API.Err, e.Datastore.Err = nil, "refused", "stopped" }, []string{"kelp is not running"}},
		"full disk": {func(e *Evidence) {
			e.Host = []Finding{{Level: Problem, Subject: "datastore directory", Text: "the disk of /db is full"}}
			e.Datastore.Err, e.API.Err = "timeout", "timeout"
			e.degrade("datastore", "apiserver", "kubelet", "helm")
		}, []string{"the disk of /db is full"}},
		"no quorum": {func(e *Evidence) {
			e.Datastore = Datastore{Kind: config.DatastoreEtcd, Err: "timeout", Members: []voters.Member{{Name: "main"}, {Name: "b", Problem: "unreachable"}, {Name: "c", Problem: "unreachable"}}}
			e.API.Err = "timeout"
			e.degrade("apiserver", "kubelet")
		}, []string{"etcd lost quorum", "etcd member b", "etcd member c"}},
		"containerd hangs": {func(e *Evidence) {
			e.degrade("containerd", "kubelet")
			e.Cluster.Nodes[0].Status.Conditions[0].Status, e.DNS.Err = corev1.ConditionFalse, "timeout"
		}, []string{"component containerd is degraded"}},
		"node cannot register": {func(e *Evidence) {
			e.degrade("kubelet")
			e.Cluster.Nodes, e.DNS.Err = nil, "timeout"
		}, []string{"component kubelet is degraded"}},
		"a server is down": {func(e *Evidence) {
			b := readyNode("b")
			b.Status.Conditions[0].Status = corev1.ConditionUnknown
			e.Cluster.Nodes, e.Connections = append(e.Cluster.Nodes, b), []Connection{{Node: "b", Address: "10.0.0.2:10250", Err: "timeout"}}
			e.Datastore.Members = []voters.Member{{Name: "main"}, {Name: "b", Problem: "unreachable"}, {Name: "c"}}
		}, []string{"node b is not ready"}},
		"independent problems": {func(e *Evidence) { e.degrade("helm"); e.DNS.Err = "timeout" }, []string{"component helm", "10.43.0.10 does not resolve"}},
	} {
		e := healthy()
		c.change(&e)
		var got []string
		for _, f := range Diagnose(e).Findings {
			if f.Level == Problem {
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
		pressure  Pressure
		fsync     time.Duration
		want      string
		blameDisk bool
	}{
		{Pressure{CPU: 93}, 12 * time.Millisecond, "too little CPU: tasks waited for it 93%", false},
		{Pressure{CPU: 93}, 128 * time.Millisecond, "too little CPU", false},
		{Pressure{Memory: 40}, 12 * time.Millisecond, "too little memory", false},
		{Pressure{}, 12 * time.Millisecond, "unknown", false},
		{Pressure{IO: 70}, 128 * time.Millisecond, "fsyncs take over 128ms", true},
		{Pressure{CPU: 93}, 4 * time.Second, "fsyncs take over 4s", true},
	} {
		e := healthy()
		e.Load.Pressure, e.Datastore.Fsync, e.Datastore.Reads[0] = &c.pressure, c.fsync, 900*time.Millisecond
		e.Host = []Finding{{Level: Warning, Subject: diskSpeed, Text: "p95 12ms"}}
		if got := checkLatency(e)[0].Cause; !strings.Contains(got, c.want) || strings.Contains(got, "disk is slow") != c.blameDisk {
			t.Errorf("%+v and fsyncs of %s: %s", c.pressure, c.fsync, got)
		}
	}
}

func TestPressureOfTheUnitCounts(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	if p := observePressure(root); p != nil {
		t.Errorf("without files: %+v", p)
	}
	for file, percent := range map[string]float64{"proc/pressure/cpu": 3, "proc/pressure/io": 1.5, "sys/fs/cgroup/system.slice/kelp.service/cpu.pressure": 88} {
		file = filepath.Join(root, file)
		text := fmt.Appendf(nil, "some avg10=%.2f avg60=0.00 avg300=0.00 total=1\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n", percent)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if p := observePressure(root); p == nil || *p != (Pressure{CPU: 88, IO: 1.5}) {
		t.Errorf("got %+v", p)
	}
}

func TestWhatOtherProcessesReport(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"another server": {func(e *Evidence) {
			e.Peers = []reach.Peer{{Name: "b", Problems: []string{"datastore degraded: the disk is full"}}}
		}, Warning, []string{"servers: server b", "the disk is full", "on b: kelp doctor"}},
		"a late address": {func(e *Evidence) {
			e.Status, e.Unit.Active, e.Unit.Status = nil, "activating", "waiting for an address: this machine has no IPv6 address"
		}, Problem, []string{"kelp is waiting for an address", "no IPv6 address", "starts by itself"}},
		"a component that starts again": {func(e *Evidence) {
			e.Status.Components[3] = supervisor.Status{Name: "kubelet", State: supervisor.Starting, LastError: "not started yet", Failure: "port 10250 is in use"}
		}, Problem, []string{"component kubelet failed", "port 10250 is in use"}},
	} {
		f.check(t, name)
	}
}
