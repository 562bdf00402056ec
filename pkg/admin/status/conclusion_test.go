package status

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// twoServers returns the evidence of the server a, in a cluster without problems.
func twoServers() observe.Evidence {
	e := observe.Evidence{Now: noon, Server: true, Status: &localapi.Status{Version: "v1.37.2+kelp1", Ready: true}, API: observe.API{URL: "https://a"}}
	e.Config.Node.Name = "a"
	e.Cluster.Nodes = []corev1.Node{node("a", true, corev1.ConditionTrue), node("b", true, corev1.ConditionTrue)}
	e.Machines.List = []observe.Machine{{Name: "a", Server: true}, {Name: "b", Server: true}}
	return e
}

func printed(t *testing.T, e observe.Evidence) string {
	t.Helper()
	var out strings.Builder
	if err := Of(judge.Of(e)).Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	return printable.Line(out.String())
}

func TestLastLineIsTrueOfTheCluster(t *testing.T) {
	t.Parallel()
	reports := func(code health.Code, object string) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Machines.List[1].Report.Problems = []health.Problem{{Code: code, Object: object, Severity: health.Warning}}
		}
	}
	for want, change := range map[string]func(*observe.Evidence){
		"all is well": func(*observe.Evidence) {},
		"no problems found; 1 workload not ready yet": func(e *observe.Evidence) {
			e.Cluster.Deployments = []appsv1.Deployment{{Status: appsv1.DeploymentStatus{Replicas: 1}}}
		},
		"needs attention: 1 node not ready; run kelp doctor":      func(e *observe.Evidence) { e.Failover.Silent = map[string]bool{"b": true} },
		"needs attention: 1 node with problems; run":              reports(health.DatastoreDiskLow, "datastore"),
		"needs attention: snapshots are overdue; run":             reports(health.SnapshotOverdue, "snapshot-schedule"),
		"needs attention: 1 volume with standby problems; run":    reports(health.StandbyMissing, "shop/data"),
		"could not check 1 node; run kelp doctor":                 func(e *observe.Evidence) { e.Machines.List[1].Err = "timeout" },
		"could not check 2 nodes, the list of machines; run":      func(e *observe.Evidence) { e.Machines = observe.Machines{Err: "timeout"} },
		"could not check the applications; run kelp doctor":       func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"jobs": "timeout"} },
		"could not check the backups of volumes; run kelp doctor": func(e *observe.Evidence) { e.Volumes.Err = "timeout" },
		"this agent works; for the cluster":                       func(e *observe.Evidence) { e.Server = false },
		"needs attention: 1 of 2 servers do not respond": func(e *observe.Evidence) {
			e.API.Err = "timeout"
			e.Machines.List[1].Unreachable = true
		},
	} {
		e := twoServers()
		change(&e)
		if got := Of(judge.Of(e)).Conclusion(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNodesShowVersionsOnlyIfOneDiffers(t *testing.T) {
	t.Parallel()
	e := twoServers()
	if text := printed(t, e); strings.Contains(text, "v1.37") {
		t.Errorf("the version of this machine is repeated: %s", text)
	}
	e.Cluster.Nodes[1].Status.NodeInfo.KubeletVersion = "v1.36.0"
	if text := printed(t, e); !strings.Contains(text, "b server ready v1.36.0") {
		t.Errorf("another version is missing: %s", text)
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
	for _, want := range []string{"node-0 agent - 25% of 2 25% of 4.0 GiB ?", "node-77", "and 94 more"} {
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
	c.AddSettings(cfg, supervisor.Snapshot{Components: []supervisor.Status{{Name: names.Alerts, State: supervisor.Ready, Note: supervisor.DisabledNote}}}, noon)
	var out strings.Builder
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	const want = "volume backups could not be checked: timeout snapshots none; next in 30m alerts not set up"
	if !strings.HasPrefix(printable.Line(out.String()), want) {
		t.Errorf("got\n%s", &out)
	}
}
