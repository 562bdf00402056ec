package daemon

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestStartIsCompleteWhenPodsCanRun(t *testing.T) {
	t.Parallel()
	status := func(name string, s supervisor.State) supervisor.Status {
		return supervisor.Status{Name: name, State: s}
	}
	api, kubelet := status(names.APIServer, supervisor.Ready), status(names.Kubelet, supervisor.Ready)
	for name, c := range map[string]struct {
		components []supervisor.Status
		want       bool
	}{
		"kubelet is starting":           {[]supervisor.Status{api, status(names.Kubelet, supervisor.Starting)}, false},
		"manifests are pending":         {[]supervisor.Status{api, kubelet, status(names.Manifests, supervisor.Starting)}, true},
		"no default ServiceAccount yet": {[]supervisor.Status{api, kubelet, status(names.DefaultServiceAccount, supervisor.Starting)}, false},
		"no role label yet":             {[]supervisor.Status{api, kubelet, status(names.NodeRole, supervisor.Starting)}, false},
		"all are ready":                 {[]supervisor.Status{api, kubelet, status(names.NodeRole, supervisor.Ready), status(names.DefaultServiceAccount, supervisor.Ready)}, true},
		"agent is disabled":             {[]supervisor.Status{api, status(names.Kubelet, supervisor.Skipping)}, true},
	} {
		for _, ignoreFailed := range []bool{false, true} {
			if got := nodeReady(supervisor.Snapshot{Components: c.components}, ignoreFailed); got != c.want {
				t.Errorf("%s: %v, want %v", name, got, c.want)
			}
		}
	}
}

// A version that is on trial needs a working node.
func TestStartIsCompleteWithoutAFailedNode(t *testing.T) {
	t.Parallel()
	snap := supervisor.Snapshot{Components: []supervisor.Status{
		{Name: names.APIServer, State: supervisor.Ready}, {Name: names.DefaultServiceAccount, State: supervisor.Ready},
		{Name: names.Kubelet, State: supervisor.Failing, Stuck: true, LastError: "no cgroup\nat line 1"},
		{Name: names.NodeRole, State: supervisor.Waiting, Stuck: true},
	}}
	for strict, want := range map[bool]bool{false: true, true: false} {
		called := false
		p := &progress{onReady: func() { called = true }, strict: strict, alive: func() bool { return true }}
		p.update(snap)
		if !p.notified || called != want || p.status != "running without kubelet: no cgroup" {
			t.Errorf("strict %t: notified %t, called %t, %q", strict, p.notified, called, p.status)
		}
	}
}
