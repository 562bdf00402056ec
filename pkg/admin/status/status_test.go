package status

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func node(name string, server bool, ready corev1.ConditionStatus) corev1.Node {
	n := corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status: corev1.NodeStatus{
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}},
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.0.0.9"}},
			NodeInfo:   corev1.NodeSystemInfo{KubeletVersion: "v1.37.2+kelp1"},
		},
	}
	if server {
		n.Labels = map[string]string{"node-role.kubernetes.io/control-plane": ""}
	}
	return n
}

func snapshot(state string, created time.Time) apis.Snapshot {
	return apis.Snapshot{Spec: apis.SnapshotSpec{Node: "server-1", Created: created}, Status: apis.SnapshotStatus{State: state}}
}

func upgrade(name, phase string, created time.Time) apis.Upgrade {
	o := apis.Upgrade{Spec: apis.UpgradeSpec{Version: "v1.37.3"}, Status: apis.UpgradeStatus{Phase: phase, Message: "server-1: no space"}}
	o.SetName(name)
	o.SetCreationTimestamp(metav1.NewTime(created))
	return o
}

func TestPrintCluster(t *testing.T) {
	t.Parallel()
	cordoned := node("server-2", true, corev1.ConditionTrue)
	cordoned.Spec.Unschedulable = true
	c := Cluster{Datastore: Datastore{Kind: config.DatastoreEtcd}, Certificate: nextExpiry([]pki.Status{
		{Name: "ca", NotAfter: noon.AddDate(10, 0, 0), DaysLeft: 3650}, {Name: "missing"}, {Name: "kubelet", NotBefore: noon.AddDate(-1, 0, 0), NotAfter: noon.AddDate(0, 0, 20), DaysLeft: 20},
	}, noon)}
	c.add(objects.Cluster{
		Nodes:     []corev1.Node{node("agent-1", false, corev1.ConditionUnknown), node("server-1", true, corev1.ConditionTrue), cordoned},
		Leases:    []coordinationv1.Lease{{ObjectMeta: metav1.ObjectMeta{Name: objects.LeaderLease}, Spec: coordinationv1.LeaseSpec{HolderIdentity: ptr.To("server-2")}}},
		Upgrades:  []apis.Upgrade{upgrade("new", "Failed", noon), upgrade("old", "Done", noon.Add(-time.Hour))},
		Snapshots: []apis.Snapshot{snapshot("Good", noon.Add(-3*time.Hour)), snapshot("Failed", noon), snapshot("Good", noon.Add(-2*time.Hour))},
	}, []voters.Member{
		{Name: "server-1", Leader: true, DBSize: 4_200_000}, {Name: "server-2"}, {Name: "server-3", Problem: "unreachable"}, {Learner: true},
	})
	var out bytes.Buffer
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	want := `snapshots        2 valid, newest from 120m ago on server-1, 1 unusable
cluster          4 servers, 1 agent, 3 of 5 ready
datastore        etcd: 3 voters, 1 learner, leader server-1, 4.0 MiB
leader           server-2 runs the controllers
cluster upgrade  new to v1.37.3: failed: server-1: no space
certificates     next expiry on this machine: kubelet, in 20 days

NODE       ROLE    STATE            VERSION        ADDRESS   ETCD
(joining)  server  no node          -              -         learner
server-1   server  ready            v1.37.2+kelp1  10.0.0.9  leader
server-2   server  ready, cordoned  v1.37.2+kelp1  10.0.0.9  voter
server-3   server  not ready        -              -         voter, unreachable
agent-1    agent   unreachable      v1.37.2+kelp1  10.0.0.9  -
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestPrintClusterWithoutAPIServer(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	c := Cluster{Problem: "the API server is\nwaiting", Datastore: Datastore{Kind: config.DatastoreSQLite}}
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	if want := "datastore  SQLite\nnote       the API server is waiting\n"; out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
	for state, want := range map[supervisor.State]string{supervisor.Waiting: "the API server is waiting", supervisor.Ready: "", supervisor.Degraded: ""} {
		if got := apiProblem([]supervisor.Status{{Name: names.APIServer, State: state}}); got != want {
			t.Errorf("%s: got %q", state, got)
		}
	}
}

func machine() localapi.Status {
	return localapi.Status{Version: "v1", Node: "n1", PID: 7, API: "https://127.0.0.1:6443", Snapshot: supervisor.Snapshot{Started: noon, Components: []supervisor.Status{
		{Name: names.Certificates, State: supervisor.Ready, Since: noon, ReadyAfter: 0.02, Once: true},
		{Name: names.APIServer, State: supervisor.Degraded, Since: noon.Add(time.Minute), ReadyAfter: 1.25, LastError: "etcd is unreachable\nsecond line"},
		{Name: names.Scheduler, State: supervisor.Waiting, Since: noon, WaitingFor: []string{names.APIServer}},
		{Name: names.Network, State: supervisor.Skipping, Since: noon, Reason: "install a CNI plugin"},
		{Name: names.ConfigReload, State: supervisor.Ready, Since: noon, Note: "needs restart: debug"},
	}}}
}

func TestPrintMachineListsComponents(t *testing.T) {
	t.Parallel()
	const line = "node n1 is not ready: 3 of 5 components ready, kelp v1, PID 7, up 4h, API at https://127.0.0.1:6443\nconfiguration: needs restart: debug\n\n"
	for all, want := range map[bool]string{
		false: line + `COMPONENT  STATE     SINCE  READY AFTER  MESSAGE
apiserver  degraded  3h59m  1.25s        etcd is unreachable
scheduler  waiting   4h     -            waiting for apiserver
`,
		true: line + `COMPONENT      STATE     SINCE  READY AFTER  MESSAGE
certificates   done      4h     0.02s        
apiserver      degraded  3h59m  1.25s        etcd is unreachable
scheduler      waiting   4h     -            waiting for apiserver
network        skipped   4h     -            install a CNI plugin
config-reload  ready     4h     -            needs restart: debug
`,
	} {
		var out bytes.Buffer
		if err := PrintMachine(&out, machine(), all, noon.Add(4*time.Hour)); err != nil {
			t.Fatal(err)
		}
		if out.String() != want {
			t.Errorf("all %t: got\n%s\nwant\n%s", all, out.String(), want)
		}
	}
}

// Nodes and tenants write some of the text.
func TestTablesContainNoControlCharacters(t *testing.T) {
	t.Parallel()
	const hostile = "\x1b[2J\x1b]52;c;ZXZpbA==\a\u009b2J\u202e\nforged"
	c := Cluster{Problem: hostile, Leader: hostile, Upgrade: Upgrade{Name: "u", Message: hostile}, Nodes: []Node{{Name: "a", Version: hostile, Address: hostile}}}
	st := machine()
	st.Components[1].LastError = hostile
	var out bytes.Buffer
	if err := c.Print(&out, noon); err != nil {
		t.Fatal(err)
	}
	if err := PrintMachine(&out, st, true, noon); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); strings.Contains(text, "\nforged") || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) && r != '\n' }) {
		t.Errorf("got %q", text)
	}
}

func TestGetOnAMachineWithoutKelp(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir, cfg.Node.Name = t.TempDir(), "main"
	c := Get(t.Context(), cfg, localapi.Status{})
	if !strings.Contains(c.Problem, "kelp has never run on this machine") || len(c.Nodes) != 0 || c.Certificate.Name != "" {
		t.Errorf("got %+v", c)
	}
	if text, err := json.Marshal(c); err != nil || strings.Contains(string(text), "0001-01-01") {
		t.Errorf("%s, %v", text, err)
	}
}

// A Node becomes unreachable only 40 seconds after its server, and etcd may not notice a server at
// all.
func TestServerThatIsDownIsNotReady(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		member voters.Member
		down   []observe.Machine
		want   string
	}{
		"healthy":         {voters.Member{Name: "server-2"}, []observe.Machine{{Name: "server-2", Unreachable: false}}, "2 servers, 0 agents, all ready"},
		"etcd is down":    {voters.Member{Name: "server-2", Problem: "unreachable"}, nil, "2 servers, 0 agents, 1 of 2 ready"},
		"the API is down": {voters.Member{Name: "server-2"}, []observe.Machine{{Name: "server-2", Unreachable: true}}, "2 servers, 0 agents, 1 of 2 ready"},
		"without a node":  {voters.Member{Name: "server-2"}, []observe.Machine{{Name: "server-3", Unreachable: true}}, "3 servers, 0 agents, 2 of 3 ready"},
	} {
		var cluster Cluster
		cluster.add(objects.Cluster{Nodes: []corev1.Node{node("server-1", true, corev1.ConditionTrue), node("server-2", true, corev1.ConditionTrue)}}, []voters.Member{c.member})
		cluster.markDown(observe.Machines{List: c.down})
		if got := cluster.counts(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	incomplete := Cluster{Problem: "the API server is starting", Nodes: []Node{{Name: "server-1", Server: true, Ready: true}}}
	if got := incomplete.counts(); strings.Contains(got, "all ready") {
		t.Errorf("without the API server: %q", got)
	}
}
