package status

import (
	"fmt"
	"strings"
	"testing"

	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestLastLineIsTrueOfTheCluster(t *testing.T) {
	t.Parallel()
	failing := verdict.Tally{Total: 5, NotReady: []string{"a", "b"}, Failing: 2}
	for want, change := range map[string]func(*Cluster, *localapi.Status){
		"all is well": func(*Cluster, *localapi.Status) {},
		"no problems found; 1 workload not ready yet":           func(c *Cluster, _ *localapi.Status) { c.Applications.Workloads.NotReady = []string{"a"} },
		"needs attention: 2 workloads failing; run kelp doctor": func(c *Cluster, _ *localapi.Status) { c.Applications.Workloads = failing },
		"needs attention: 1 node not ready; run kelp doctor":    func(c *Cluster, _ *localapi.Status) { c.markSilent(map[string]bool{"b": true}) },
		"needs attention: this machine has problems; run":       func(_ *Cluster, st *localapi.Status) { st.Problems = []health.Problem{{}} },
		"needs attention: 1 other node with problems": func(c *Cluster, _ *localapi.Status) {
			c.addReports(evidence.MachineProblems{"b": {{Code: health.PathBlocked, Severity: health.Error}}})
		},
		"could not check the applications; run kelp doctor":       func(c *Cluster, _ *localapi.Status) { c.Applications.Unknown = "timeout" },
		"could not check the backups of volumes; run kelp doctor": func(c *Cluster, _ *localapi.Status) { c.Volumes.Unknown = "timeout" },
		"this agent works; for the cluster":                       func(c *Cluster, _ *localapi.Status) { c.agent = true },
		"needs attention: 2 of 3 servers do not respond": func(c *Cluster, _ *localapi.Status) {
			c.Problem = "cannot list nodes"
			c.markDown(map[string]bool{"b": true, "c": true})
		},
	} {
		c := Cluster{Applications: new(verdict.Applications), Nodes: []Node{{Name: "a", Ready: true}, {Name: "b", Ready: true}}}
		st := localapi.Status{Node: "a", Ready: true}
		change(&c, &st)
		if got := c.Conclusion(st); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLargeClusterFitsOnAScreen(t *testing.T) {
	t.Parallel()
	var c Cluster
	for i := range 100 {
		c.Nodes = append(c.Nodes, Node{Name: fmt.Sprint("node-", i), Ready: i != 77})
	}
	c.Nodes[0].Usage = usageOf(stats.NodeStats{
		CPU:    &stats.CPUStats{UsageNanoCores: new(uint64(5e8))},
		Memory: &stats.MemoryStats{WorkingSetBytes: new(uint64(1 << 30)), AvailableBytes: new(uint64(3 << 30))},
	}, 2000)
	var out strings.Builder
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	text := printable.Line(out.String())
	for _, want := range []string{"node-0 agent - - 25% of 2 25% of 4.0 GiB ?", "node-77", "and 94 more"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, &out)
		}
	}
	if strings.Contains(text, "ETCD") {
		t.Errorf("a column says nothing:\n%s", &out)
	}
}

func TestStatusShowsNextBackupAndMissingAlerts(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.Snapshots.Schedule = "CRON_TZ=UTC 30 12 * * *"
	c := Cluster{Datastore: Datastore{Kind: config.DatastoreSQLite}, Volumes: Volumes{Unknown: "timeout"}}
	c.AddSettings(cfg, []supervisor.Status{{Name: names.Alerts, State: supervisor.Ready, Note: supervisor.DisabledNote}}, noon)
	var out strings.Builder
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	const want = "volume backups could not be checked: timeout snapshots none; next in 30m alerts not set up"
	if !strings.HasPrefix(printable.Line(out.String()), want) {
		t.Errorf("got\n%s", &out)
	}
}
